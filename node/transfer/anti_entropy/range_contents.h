#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/limits.h"
#include "storage/records/key.h"
#include "storage/store.h"

namespace coterie::transfer {

/// The hashes of all records that a copy has in a range of keys.
struct RangeContents {
  struct Entry {
    Bytes key;
    std::uint64_t digest = 0;
    std::uint64_t leaf_hash = 0;
  };
  std::vector<Entry> entries;  // the keys and hashes of the records, sorted by key
  std::vector<Bytes> damaged;  // keys of records with a bad checksum
  /// If the range has too many entries, this is the key at which reading stopped. Empty if the
  /// whole range was read.
  Bytes covered_to;
};

struct RangeBounds {
  std::size_t records = limits::range_scan_records;
  std::size_t bytes = limits::range_scan_bytes;
};

/// Describes what read_range() reads.
[[nodiscard]] Wanted wanted_for_range(BytesView from, BytesView to, const RangeBounds& bounds);

/// Returns the keys and hashes of the records in a key range. Stops early when it reaches a limit
/// in `bounds`, or limits::range_scan_entries. Erased keys count only towards range_scan_entries,
/// so the result may have a `covered_to` but no entries. The call moves past at least one key. An
/// empty `range.to` means that the range has no end. Errors from the store are passed on.
[[nodiscard]] Result<RangeContents> read_range(const Store& store, const KeyRange& range,
                                               const RangeBounds& bounds);

}  // namespace coterie::transfer
