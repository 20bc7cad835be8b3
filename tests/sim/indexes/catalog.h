#pragma once

#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/range_shape.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// The writes and queries of one bucket with one index. Each record has one write at a time. The
/// model knows the terms of each value from its writer, and shares no code with the nodes.
struct Catalog {
  /// A tag and a number. The number is 0 if the index has only the first field.
  using Term = std::pair<Bytes, std::uint64_t>;
  /// The partition key and the sort key.
  using Name = std::pair<Bytes, Bytes>;
  /// The siblings of a record, the members of its set, or the indexed field of its map.
  using Values = std::set<Bytes>;

  struct Call {
    Instant begin;
    Instant end = Instant::max();
    Outcome outcome = Outcome::pending;
  };
  struct Write : Call {
    Values values;               ///< empty for a delete
    bool replaces = false;       ///< it has seen all earlier acknowledged writes, and replaces them
    Duration time_to_live = {};  ///< only of a write that replaces; zero is for ever
  };
  /// A query's conditions. An empty text is no condition.
  struct Filter {
    Bytes tag = {};
    Bytes tag_from = {};
    Bytes tag_to = {};
    Bytes tag_prefix = {};
    std::uint64_t number_from = 0;
    std::uint64_t number_to = std::numeric_limits<std::uint64_t>::max();
    Bytes partition_key = {};
  };
  /// All pages of a query.
  struct Search : Call {
    Filter filter;
    bool descends = false;
    wire::RangeShape shape = wire::RangeShape::records;
    std::vector<std::pair<Name, Values>> found = {};
    std::uint64_t count = 0;
  };
  struct Promises {
    bool quorums_meet = true;
    /// If true, a delete may win against a later put, because of their timestamps.
    bool may_misorder = false;
    bool has_wrong_clocks = false;  ///< a value may then expire at any time
  };

  std::string bucket;
  std::map<Bytes, std::vector<Term>> terms = {};  // of each value that was ever written
  std::map<Name, std::deque<Write>> records = {};
  std::deque<Search> searches = {};

  /// Returns the term by which the record is sorted, or nullopt if the record does not match.
  [[nodiscard]] std::optional<Term> first_match(const Search& search, const Name& name,
                                                const Values& values) const;
  /// Returns a violation if a finished query has broken the promise of indexes.
  [[nodiscard]] std::optional<Violation> judge(const Search& search, Promises promises) const;
};

}  // namespace coterie::sim
