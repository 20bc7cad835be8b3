#include "node/process/storage_keys.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "base/env/posix/secret_file.h"

namespace coterie {

Result<void> load_storage_keys(Config& config) {
  const std::string& path = config.storage.key_file;
  if (path.empty()) return {};
  const auto text = read_secret_file(path);
  if (!text) return fail(ErrorCode::invalid_argument, "storage.key_file: " + text.error().message);
  auto keys = parse_key_file(*text);
  if (!keys)
    return fail(keys.error().code, "storage.key_file: " + path + ": " + keys.error().message);
  config.storage.keys = *std::move(keys);
  return {};
}

void warn_of_key_file(const Config& config, Log& log) {
  const std::string& path = config.storage.key_file;
  if (path.empty()) return;
  if (const auto warning = secret_file_warning(path)) log.warn("storage", *warning);
  std::error_code unknown;
  const auto below = std::filesystem::relative(path, config.node.data_directory, unknown);
  if (!below.empty() && *below.begin() != "..") {
    log.warn("storage",
             "storage.key_file lies in the data directory, so anybody who gets the data also gets "
             "the key; move it to another disk");
  }
}

}  // namespace coterie
