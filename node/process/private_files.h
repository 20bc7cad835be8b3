#pragma once

#include <span>
#include <string>

#include "base/bytes.h"
#include "base/env/posix/posix_file.h"
#include "base/error.h"
#include "base/log.h"
#include "base/packing/key_file.h"
#include "node/config/config.h"

namespace coterie {

/// Durably replaces a file. The new file is readable only by the user who owns it.
[[nodiscard]] Result<void> replace_private_file(PosixFileSystem& files, const std::string& name,
                                                BytesView content);

/// Removes what replace_private_file() or link_memory_secret() has made, also in an earlier run.
void remove_private_file(PosixFileSystem& files, const std::string& name);

/// Encrypts the files of node/common/secret_files.h with the first key, and removes those for which
/// that fails. Call this only when the keys are known to be right, so that a start with a wrong key
/// changes nothing.
void reseal_secret_files(PosixFileSystem& files, std::span<const SecretKey> keys, Log& log);

/// Reads `storage.key_file` into `config.storage.keys`, if it is set. Errors: invalid_argument.
[[nodiscard]] Result<void> load_storage_keys(Config& config);
/// Warns if others can read the key file, or if it lies in the data directory.
void warn_of_key_file(const Config& config, Log& log);

}  // namespace coterie
