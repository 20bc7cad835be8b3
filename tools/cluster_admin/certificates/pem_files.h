#pragma once

#include <filesystem>
#include <string>

#include "base/error.h"

/// Reads and writes key and certificate files. New files are created atomically, and survive a
/// power loss.
namespace coterie::admin_tool {

/// Creates a directory and its missing parents.
[[nodiscard]] Result<void> make_pem_directory(const std::filesystem::path& path);
[[nodiscard]] Result<std::string> read_pem_file(const std::filesystem::path& path);
/// Writes a file that only its owner may read. Fails if the file exists.
[[nodiscard]] Result<void> write_key_file(const std::filesystem::path& path,
                                          const std::string& text);
/// Creates or replaces a world-readable file.
[[nodiscard]] Result<void> write_certificate_file(const std::filesystem::path& path,
                                                  const std::string& text);

}  // namespace coterie::admin_tool
