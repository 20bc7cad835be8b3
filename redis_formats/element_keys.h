#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "redis_formats/records.h"
#include "redis_formats/stream_records.h"

namespace coterie::redis {

/// Returns true if some type of Redis key can have an element with this key
/// (docs/reference/storage-formats.md, Redis data). Otherwise the record is a plain one.
[[nodiscard]] inline bool may_be_element_key(BytesView key) {
  constexpr std::size_t digit_bytes = sizeof(std::uint64_t);
  if (key.empty()) return false;
  const bool is_of_list_or_string =
      key.size() % digit_bytes == 0 || key.size() == sizeof(std::uint32_t);
  if (is_of_list_or_string) return true;
  if (key[0] == streams::state_mark) {
    return key.size() == 1 ||
           (key.size() > digit_bytes && key == member_key(key.substr(digit_bytes)));
  }
  // Timers and bodies of hashes, and ranks of sorted sets, share these marks with streams.
  if (key[0] == stream_entry_mark) return key.size() > digit_bytes;
  return key[0] >= streams::group_mark && key[0] <= streams::held_mark;
}

}  // namespace coterie::redis
