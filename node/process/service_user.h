#pragma once

#include <string>

#include "base/error.h"

namespace coterie {

/// If this process runs as root, makes it run as the user who normally runs the node, so that it
/// leaves no files that the service cannot use. Call this before any file is made or thread begun.
///
/// That user is the owner of the data directory. A directory that is missing, or that belongs to
/// root and is empty, is given to the first of these who is not root: the owner of the directory
/// above it; the owner of the configuration file; the user of the packages, if the configuration is
/// theirs.
///
/// Returns the user's name, or an empty string if the process stays as it is. Errors: `refused` if
/// the node's files belong to root although the directory does not; io.
[[nodiscard]] Result<std::string> become_service_user(const std::string& data_directory,
                                                      const std::string& config_path);

}  // namespace coterie
