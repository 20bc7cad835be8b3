#pragma once

#include <memory>

#include "base/error.h"
#include "client/options.h"

namespace coterie {
class Tls;
}

namespace coterie::client {

/// Reads a client's TLS files. Returns null if `options` specifies no files. Error:
/// invalid_argument.
[[nodiscard]] Result<std::shared_ptr<Tls>> load_tls(const TlsOptions& options);

}  // namespace coterie::client
