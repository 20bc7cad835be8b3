#include "node/ports/redis/commands/list.h"

#include <algorithm>
#include <limits>

#include "base/codec.h"

namespace coterie::redis {
namespace {

constexpr std::uint64_t first_digit = 1ULL << 63;

/// Returns a key for a new list element that sorts between the keys `before` and `after`. Keys are
/// sequences of 64-bit digits. There is always a key in between, because no key ends with the digit
/// 0.
Bytes list_key_between(BytesView before, BytesView after) {
  // The new digit normally lies halfway between the digits of `before` and `after`. If it is
  // bounded on only one side, it stays within this distance of that bound. That leaves room for
  // many more insertions on the open side.
  constexpr std::uint64_t short_step = 1ULL << 32;
  ByteReader lows(before);
  ByteReader highs(after);
  Bytes key;
  ByteWriter writer(key);
  for (bool has_high = true;;) {
    const std::uint64_t low = lows.u64_sorted();  // 0 if `before` has no more digits
    const bool has_low = lows.ok();
    has_high = has_high && highs.left() >= 8;
    const std::uint64_t high =
        has_high ? highs.u64_sorted() : std::numeric_limits<std::uint64_t>::max();
    const std::uint64_t half = (high - low) / 2;
    if (half != 0) {
      const std::uint64_t step = has_low == has_high ? half : std::min(half, short_step);
      writer.u64_sorted(has_low ? low + step : high - step);
      return key;
    }
    writer.u64_sorted(low);
    has_high = has_high && low == high;
  }
}

}  // namespace

void List::fill(std::span<const BytesView> values) {
  Elements::Filler filler(elements_);
  std::uint64_t digit = first_digit;
  for (const BytesView value : values) {
    Bytes key;
    ByteWriter(key).u64_sorted(digit++);
    filler.add(key, value);
  }
}

void List::insert(std::size_t index, BytesView value) {
  const std::size_t length = size();
  if (index > 0 && index < length) {
    return elements_.put(list_key_between(elements_.at(index - 1).key, elements_.at(index).key),
                         value);
  }
  std::uint64_t digit = first_digit;
  if (length != 0) {
    digit = ByteReader(elements_.at(index == 0 ? 0 : length - 1).key).u64_sorted();
    index == 0 ? --digit : ++digit;
  }
  Bytes key;
  ByteWriter(key).u64_sorted(digit);
  elements_.put(key, value);
}

}  // namespace coterie::redis
