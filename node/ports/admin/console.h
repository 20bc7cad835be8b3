#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "node/ports/admin/http/http_server.h"

namespace coterie::admin {

/// Answers a request for the web console: `/` if the client asks for HTML, or a file under
/// `/console/`. Returns nullopt for all other requests. The files contain no cluster data, so no
/// login is required. `s3_origin` is the S3 port that the page may call; it may be empty.
[[nodiscard]] std::optional<HttpAnswer> console_file(const HttpRequest& request,
                                                     const std::string& s3_origin);

struct EmbeddedFile {
  std::string_view name;
  std::string_view content_type;
  std::string_view bytes;
};

/// Returns the web console's files. The script console/embed generates this function at build time.
[[nodiscard]] std::span<const EmbeddedFile> embedded_files();

}  // namespace coterie::admin
