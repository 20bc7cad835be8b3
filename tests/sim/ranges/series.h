#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/wire/range_shape.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// The calls on the sort keys of one partition key. Each put has a value of its own.
struct Series {
  /// The clocks of the nodes differ by less than this, unless a fault has made them wrong.
  static constexpr Duration clock_slack = 1s;

  struct Call {
    Instant begin;
    /// After this time, the call has no further effect.
    Instant end = Instant::max();
    Outcome outcome = Outcome::pending;
  };
  struct Put : Call {
    Bytes value;
    Duration time_to_live{};
  };
  struct Removal : Call {
    wire::SortKeyRange range;
  };
  /// All pages of a scan, or its first pages. `range` is the part that these pages have covered.
  struct Scan : Call {
    wire::SortKeyRange range;
    wire::RangeShape shape = wire::RangeShape::records;
    std::map<Bytes, std::set<Bytes>> shown = {};
    std::uint64_t count = 0;
  };

  std::string bucket;
  bool keeps_siblings = false;
  std::map<Bytes, std::deque<Put>> puts = {};  // by sort key
  std::deque<Removal> removals = {};
  std::deque<Scan> scans = {};

  /// Returns a violation if a finished scan lacks a record, or shows one that it must not show.
  [[nodiscard]] std::optional<Violation> judge(const Scan& scan, bool has_wrong_clocks) const;
};

}  // namespace coterie::sim
