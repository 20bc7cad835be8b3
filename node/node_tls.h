#pragma once

#include <memory>
#include <string>

#include "base/env/tls_status.h"
#include "base/log.h"
#include "node/config.h"

namespace coterie {

class Tls;

/// Reads and checks the files of [tls]. Returns null if the node has no certificate. Failed
/// connections are written to `log`, which may be null.
[[nodiscard]] Result<std::shared_ptr<Tls>> load_node_tls(const Config& config, Log* log);
/// Reads the files again, and logs the result.
[[nodiscard]] Result<void> reload_node_tls(Tls& tls, Log& log);
/// Logs which certificate expires next. The line is a warning if that happens soon.
void log_next_expiry(Tls& tls, Log& log);
/// Returns a sentence such as "tls.certificate expires on 2030-01-31 12:00 UTC".
[[nodiscard]] std::string expiry_words(const TlsStatus::Certificate& certificate, WallTime now);

/// Warns if other users may read or change the configuration file or the data directory, and that
/// is a risk. The node starts all the same.
void warn_of_permissions(const Config& config, const std::string& config_path, Log& log);

}  // namespace coterie
