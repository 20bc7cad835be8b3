#pragma once

#include <string>

#include "base/error.h"
#include "node/config/config.h"

namespace coterie::admin {

/// Writes the URL at which this machine reaches the admin port. The health check of a container
/// needs it, because it does not see the node's command line.
[[nodiscard]] Result<void> write_url_file(const std::string& path, const Config& config);

/// Asks /readyz at the URL in this file. The error says why the node is not ready.
[[nodiscard]] Result<void> check_ready(const std::string& url_file);

}  // namespace coterie::admin
