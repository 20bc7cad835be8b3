#pragma once

#include <cstddef>
#include <cstdint>

#include "base/ids.h"

namespace coterie::index {

/// The table needs about this much for an entry, besides its key and its value.
inline constexpr std::size_t entry_overhead_bytes = 18;

/// What one index holds on one shard. Each copy of a record counts.
struct Counts {
  std::int64_t entries = 0;
  std::int64_t bytes = 0;    ///< the estimated size of the entries in the table
  std::int64_t missing = 0;  ///< records with a value, but without an entry
  std::int64_t wide = 0;     ///< records that each query must read (Terms::all)

  Counts& operator+=(const Counts& other) {
    entries += other.entries;
    bytes += other.bytes;
    missing += other.missing;
    wide += other.wide;
    return *this;
  }
  bool operator==(const Counts&) const = default;
};

/// The state of one index on one shard, for status and metrics.
struct Status {
  enum class State : std::uint8_t {
    building,
    ready,
    dropping,  ///< the epoch no longer has the index, and the shard erases its entries
    blocked,   ///< the node encrypts its data, and the index has the form TermForm::plain
  };

  BucketId bucket;
  std::uint64_t id = 0;
  State state = State::building;
  double progress = 0;  ///< of the build, from 0 to 1
  Counts counts = {};
};

}  // namespace coterie::index
