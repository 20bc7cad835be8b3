#include "base/env/posix/paths.h"

#include <filesystem>
#include <system_error>

namespace coterie {
namespace {

Result<void> refuse_dash(const std::string& path, const std::string& kind) {
  std::error_code unknown;
  if (path != "-" || std::filesystem::exists(path, unknown)) return {};
  return fail(ErrorCode::invalid_argument,
              "\"-\" does not mean standard input or output here; name a " + kind);
}

}  // namespace

Result<void> check_directory_path(const std::string& path) {
  std::error_code unknown;
  for (std::filesystem::path part = path; part.has_relative_path(); part = part.parent_path()) {
    const auto status = std::filesystem::status(part, unknown);
    if (std::filesystem::is_directory(status)) break;
    if (!std::filesystem::exists(status)) continue;
    return fail(ErrorCode::invalid_argument, part.string() +
                                                 " is a file, but a directory is needed" +
                                                 (part == path ? "" : " for " + path));
  }
  return {};
}

Result<void> check_directory_argument(const std::string& path) {
  if (auto fit = refuse_dash(path, "directory"); !fit) return fit;
  return check_directory_path(path);
}

Result<void> check_file_path(const std::string& path) {
  if (std::error_code unknown; std::filesystem::is_directory(path, unknown)) {
    return fail(ErrorCode::invalid_argument, path + " is a directory; name a file");
  }
  return check_directory_path(std::filesystem::path(path).parent_path());
}

Result<void> check_file_argument(const std::string& path) {
  if (auto fit = refuse_dash(path, "file"); !fit) return fit;
  return check_file_path(path);
}

}  // namespace coterie
