#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/env/tls/tls_status.h"
#include "base/log.h"
#include "node/config/config.h"

namespace coterie {

class Tls;

/// Loads and validates the files named in the [tls] section of the configuration. Returns null if
/// the node has no certificate. Connection failures are reported to `log`, which may be null.
/// A public certificate that is out of date does not keep a node from starting, because the other
/// nodes need its copies. It is an error only if `is_check` is set.
[[nodiscard]] Result<std::shared_ptr<Tls>> load_node_tls(const Config& config, Log* log,
                                                         bool is_check = false);
/// Returns `tls`, or null if the port with this name has no certificate.
[[nodiscard]] std::shared_ptr<Tls> tls_at(std::string_view port, const std::shared_ptr<Tls>& tls);
/// Returns true if the port has a public certificate that names `host`. `tls` may be null. At the
/// S3 port, a wildcard matches only itself, because it could stand for a bucket.
[[nodiscard]] bool is_public_name(std::string_view port, Tls* tls, std::string_view host);
/// Reloads the TLS certificate and key files, and logs the result.
[[nodiscard]] Result<void> reload_node_tls(Tls& tls, Log& log);
/// Reloads the files if Tls::is_reload_due() says so. Returns the result if it is news: a failure
/// that only repeats the last one is neither logged nor returned.
[[nodiscard]] std::optional<Result<void>> follow_node_tls(Tls& tls, Log& log);
/// Logs which certificate expires next, and warns of each that expires soon.
void log_next_expiry(Tls& tls, Log& log);
/// Returns a sentence such as "tls.certificate expires on 2030-01-31 12:00 UTC".
[[nodiscard]] std::string expiry_words(const TlsStatus::Certificate& certificate, WallTime now);

/// Logs a warning if the configuration file, the key or the data directory has unsafe permissions.
/// This does not stop the node from starting.
void warn_of_permissions(const Config& config, const std::string& config_path, Log& log);

/// Fails if a setting names a file where a directory is needed, or the reverse.
[[nodiscard]] Result<void> check_node_paths(const Config& config);

}  // namespace coterie
