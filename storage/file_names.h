#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/env/file.h"

namespace coterie {

/// Returns the prefix and the number in at least eight digits, such as "segment-00000007".
[[nodiscard]] std::string numbered_name(std::string_view prefix, std::uint64_t number);
/// Returns the number of a name that numbered_name() has made, and 0 for any other name.
[[nodiscard]] std::uint64_t number_in_name(std::string_view prefix, std::string_view name);

/// Makes a directory and its parents, durably.
[[nodiscard]] Result<void> make_directories(FileSystem& files, const std::string& path);

}  // namespace coterie
