#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/error.h"
#include "base/wire/feed_limits.h"

namespace coterie::client::feed {

[[nodiscard]] inline Result<void> check_reader_name(const std::string& name) {
  const auto is_plain = [](char letter) { return letter > ' ' && letter < 127 && letter != '/'; };
  if (name.size() <= limits::feed_reader_name_bytes && std::ranges::all_of(name, is_plain)) {
    return {};
  }
  return fail(ErrorCode::invalid_argument, "the name of a reader has at most " +
                                               std::to_string(limits::feed_reader_name_bytes) +
                                               " visible ASCII characters, and no /");
}

/// Returns the sort key of the record that holds the cursor of one part of a named reader.
[[nodiscard]] inline std::string name_of_part(const std::string& name, std::uint32_t part,
                                              std::uint32_t parts) {
  return parts > 1 ? name + "/" + std::to_string(part) + "of" + std::to_string(parts) : name;
}

}  // namespace coterie::client::feed
