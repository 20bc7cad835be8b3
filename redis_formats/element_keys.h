#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/bytes.h"
#include "redis_formats/records.h"
#include "redis_formats/stream_records.h"

namespace coterie::redis {

namespace key_bounds {
inline constexpr std::array<char, 2> heads = {key_mark, key_mark + 1};
inline constexpr std::array<char, 2> first_id = {element_mark, 0};
inline constexpr BytesView last_id = "o\x08\xff\xff\xff\xff\xff\xff\xff\xff";
static_assert(last_id[0] == element_mark);
}  // namespace key_bounds

/// The sort keys of all heads lie in this range, and those of all elements in the next one. Both
/// ranges may also have plain records.
inline constexpr BytesView heads_from{key_bounds::heads.data(), 1};
inline constexpr BytesView heads_to{&key_bounds::heads[1], 1};
inline constexpr BytesView elements_from{key_bounds::first_id.data(), 2};
inline constexpr BytesView elements_to = key_bounds::last_id;

/// Returns the highest id whose element_prefix() is not above this sort key. A collection with that
/// id would count the record as its own. The key must lie in the range of the elements.
[[nodiscard]] inline std::uint64_t id_at(BytesView sort_key) {
  ByteReader reader(sort_key);
  (void)reader.u8();
  const unsigned bytes = std::min<unsigned>(reader.u8(), sizeof(std::uint64_t));
  if (bytes == 0) return 0;
  const bool is_short = reader.left() < bytes;
  std::uint64_t id = 0;
  for (unsigned i = 0; i < bytes; ++i) id = id << 8 | (reader.left() == 0 ? 0U : reader.u8());
  const std::uint64_t lowest = std::uint64_t{1} << (8 * (bytes - 1));
  if (id < lowest) return lowest - 1;
  return is_short ? id - 1 : id;
}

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

/// Returns true if a Redis key can have an element with this sort key.
[[nodiscard]] inline bool has_element_form(BytesView sort_key) {
  const auto element = element_in(sort_key);
  return element && may_be_element_key(element->key) &&
         sort_key.starts_with(element_prefix(element->object));
}

}  // namespace coterie::redis
