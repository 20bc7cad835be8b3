#include "storage/file_names.h"

#include <algorithm>
#include <charconv>

namespace coterie {

std::string numbered_name(std::string_view prefix, std::uint64_t number) {
  constexpr std::size_t digits = 8;
  auto text = std::to_string(number);
  if (text.size() < digits) text.insert(0, digits - text.size(), '0');
  return std::string(prefix) + text;
}

std::uint64_t number_in_name(std::string_view prefix, std::string_view name) {
  if (!name.starts_with(prefix)) return 0;
  std::uint64_t number = 0;
  std::from_chars(name.data() + prefix.size(), name.data() + name.size(), number);
  return numbered_name(prefix, number) == name ? number : 0;
}

Result<void> make_directories(FileSystem& files, const std::string& path) {
  std::string parent;
  for (std::size_t from = 0; from <= path.size();) {
    const auto end = std::min(path.find('/', from), path.size());
    const auto directory = path.substr(0, end);
    if (auto done = files.make_directory(directory); !done) return done;
    if (auto done = files.sync_directory(parent); !done) return done;
    parent = directory;
    from = end + 1;
  }
  return {};
}

}  // namespace coterie
