#pragma once

#include <string>

#include "base/bytes.h"
#include "base/env/posix/file_descriptor.h"
#include "base/error.h"

/// A secret that no copy of the disk has: a private file in /dev/shm, and a symbolic link to it in
/// a data directory. The file outlives a process that is killed, so somebody must remove it later.
namespace coterie {

/// Creates the file, and the link `name`. The file counts as in use while the descriptor is open.
[[nodiscard]] Result<FileDescriptor> link_memory_secret(const std::string& directory,
                                                        const std::string& name, BytesView content);
/// Removes the file to which `name` links, unless it is in use. So a copy of a directory leaves the
/// file of a running original alone. The link stays.
void remove_memory_secret(const std::string& directory, const std::string& name);
/// Removes all files that were made for this path and are not in use. The directory may be gone.
void remove_memory_secrets_of(const std::string& directory);

}  // namespace coterie
