#pragma once

#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/env/file.h"
#include "base/error.h"
#include "base/packing/key_file.h"
#include "base/secret_names.h"

// The small files of the data directory that hold secrets. They are encrypted with the keys of
// `storage.key_file`, if there are any. A node can fetch their contents again from the cluster.

namespace coterie {

/// Returns the bytes to store in the file `name`. The first key encrypts them.
[[nodiscard]] Bytes encrypt_secrets(std::span<const SecretKey> keys, const std::string& name,
                                    BytesView content);
[[nodiscard]] bool is_encrypted_file(BytesView stored);
/// Returns the content of a plain or encrypted file. Errors: invalid_argument if no key fits,
/// corrupt, unsupported_version.
[[nodiscard]] Result<Bytes> decrypt_secrets(std::span<const SecretKey> keys,
                                            const std::string& name, BytesView stored);
/// Reads and decrypts a file. Returns nullopt if it does not exist.
[[nodiscard]] Result<std::optional<Bytes>> read_secrets(FileSystem& files,
                                                        std::span<const SecretKey> keys,
                                                        const std::string& name);

}  // namespace coterie
