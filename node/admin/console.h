#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "node/admin/http_door.h"

namespace coterie::admin {

/// Answers a request for the console: `/` if the client asks for HTML, and the files below
/// `/console/`. Returns nullopt for all other requests. The files hold no data of the cluster, so
/// they need no log-in.
[[nodiscard]] std::optional<HttpAnswer> console_file(const HttpRequest& request);

struct EmbeddedFile {
  std::string_view name;
  std::string_view content_type;
  std::string_view bytes;
};

/// Returns the files of the console. The script console/embed writes this function during the
/// build.
[[nodiscard]] std::span<const EmbeddedFile> embedded_files();

}  // namespace coterie::admin
