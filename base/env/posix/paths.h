#pragma once

#include <string>

#include "base/error.h"

/// Checks of the paths that users give. All errors are `invalid_argument`, and name the path.
namespace coterie {

/// Fails if `path` cannot be a directory, because it or one of its parents is a file. The directory
/// need not exist.
[[nodiscard]] Result<void> check_directory_path(const std::string& path);
/// Like check_directory_path(), but also fails for "-", unless a directory has this name.
[[nodiscard]] Result<void> check_directory_argument(const std::string& path);
/// Fails if `path` cannot be a file, because it is a directory or one of its parents is a file. The
/// file need not exist.
[[nodiscard]] Result<void> check_file_path(const std::string& path);
/// Like check_file_path(), but also fails for "-", unless a file has this name.
[[nodiscard]] Result<void> check_file_argument(const std::string& path);

}  // namespace coterie
