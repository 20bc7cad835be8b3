#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "node/registers/functions.h"

namespace coterie::eviction {

inline constexpr BytesView function_name = "evict";

/// The arguments of the register function "evict". Without sort keys, the call removes only what
/// any call removes: the records that have expired, and those that a flush has left.
struct Victims {
  bool are_redis_keys = false;  ///< true if the sort keys name heads, whose elements go with them
  bool only_expiring = false;
  /// The register's revision when the keys were chosen. A key that was written later stays.
  std::uint64_t revision = 0;
  std::vector<BytesView> sort_keys = {};

  bool operator==(const Victims&) const = default;
};
[[nodiscard]] Bytes encode(const Victims& order);
/// Returns nullopt if the bytes are malformed. The result points into them.
[[nodiscard]] std::optional<Victims> decode_victims(BytesView bytes);

/// The answer has one such byte for each sort key.
enum class Fate : char {
  evicted = 'e',
  absent = 'a',  ///< the key does not exist, or it is not of a kind that may be evicted
  written = 'w',
};

/// Running a call twice does no harm. So the function counts as a read: its calls need no id, and
/// the register remembers no answer, which would delay the purge of its tombstone.
[[nodiscard]] registers::Function register_function();

}  // namespace coterie::eviction
