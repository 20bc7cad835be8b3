#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace coterie::wire {

/// What a range returns. The numeric values are part of the wire protocol.
enum class RangeShape : std::uint8_t {
  records = 0,
  keys = 1,   ///< the records, but with empty values
  count = 2,  ///< only the number of records
};

/// A range of sort keys. It includes `from`, but not `to`. An empty `to` means no end.
struct SortKeyRange {
  Bytes from;
  Bytes to;
};

/// Returns the part of `range` whose sort keys begin with `prefix`.
[[nodiscard]] inline SortKeyRange with_prefix(SortKeyRange range, BytesView prefix) {
  if (prefix > range.from) range.from = prefix;
  Bytes end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (end.empty()) return range;
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  if (range.to.empty() || end < range.to) range.to = end;
  return range;
}

}  // namespace coterie::wire
