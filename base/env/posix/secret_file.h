#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie {

/// Returns a warning if other users may read or change a file that holds a secret. Returns nullopt
/// for a pipe, and on a read-only file system, where nobody can change the mode: Kubernetes mounts
/// its secrets there with the mode 0644.
[[nodiscard]] std::optional<std::string> secret_file_warning(const std::string& path);
/// Reads a file or a pipe that holds a secret. Fails if the file is world-writable, or larger than
/// limits::secret_file_bytes.
[[nodiscard]] Result<Bytes> read_secret_file(const std::string& path);
/// Checks that `path` is a regular file that this process can read and that is not world-writable.
[[nodiscard]] Result<void> check_trusted_file(const std::string& path);

}  // namespace coterie
