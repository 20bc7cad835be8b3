#pragma once

#include <string>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie {

/// Checks that a file is fit for a secret: its group may at most read it, and other users may do
/// nothing with it. Pipes always pass. The error names the file and says what to do.
[[nodiscard]] Result<void> check_secret_file(const std::string& path);
/// Reads a file that passes check_secret_file() and has at most limits::secret_file_bytes.
[[nodiscard]] Result<Bytes> read_secret_file(const std::string& path);
/// Checks that `path` is a regular file which this process can read, and which not everybody may
/// change.
[[nodiscard]] Result<void> check_trusted_file(const std::string& path);

}  // namespace coterie
