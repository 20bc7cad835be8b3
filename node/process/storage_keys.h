#pragma once

#include "base/error.h"
#include "base/log.h"
#include "node/config/config.h"

namespace coterie {

/// Reads `storage.key_file` into `config.storage.keys`, if it is set. Errors: invalid_argument.
[[nodiscard]] Result<void> load_storage_keys(Config& config);
/// Warns if others can read the key file, or if it lies in the data directory.
void warn_of_key_file(const Config& config, Log& log);

}  // namespace coterie
