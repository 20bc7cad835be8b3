#pragma once

#include <string>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie {

/// Checks that a file's permissions are safe for a secret: at most read access for the group, and
/// no access for others. Pipes always pass. The error names the file and says how to fix it.
[[nodiscard]] Result<void> check_secret_file(const std::string& path);
/// Reads a file that holds a secret. Fails if check_secret_file() rejects the file, or if the file
/// is larger than limits::secret_file_bytes.
[[nodiscard]] Result<Bytes> read_secret_file(const std::string& path);
/// Checks that `path` is a regular file that this process can read and that is not world-writable.
[[nodiscard]] Result<void> check_trusted_file(const std::string& path);

}  // namespace coterie
