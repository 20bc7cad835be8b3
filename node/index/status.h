#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/limits/index_limits.h"

namespace coterie::index {

/// The table needs about this much for an entry, besides its key and its value.
inline constexpr std::size_t entry_overhead_bytes = 18;

/// What a value has in one field. The numeric values are stored on disk.
enum class Content : std::uint8_t {
  other = 0,        ///< a value that needs no remark, or no first field
  text = 1,         ///< a text in a field without a type
  number_text = 2,  ///< such a text that spells a number
  time_text = 3,    ///< such a text that spells a time
  unfit = 4,        ///< only an object, or only values that the field's type cannot read
  null = 5,         ///< null or nothing, in a field after the first
};
inline constexpr std::size_t contents = 6;

/// What one index holds on one shard. Each copy of a record counts.
struct Counts {
  std::int64_t entries = 0;
  std::int64_t bytes = 0;     ///< the estimated size of the entries in the table
  std::int64_t missing = 0;   ///< records with a value, but without an entry
  std::int64_t wide = 0;      ///< records that each query must read (Terms::all)
  std::int64_t values = 0;    ///< records with a value
  std::int64_t not_json = 0;  ///< the part of `missing` that is not JSON
  /// Counts the records by field and by Content. Content::other is not counted.
  std::array<std::array<std::int64_t, contents>, limits::index_fields> fields = {};

  [[nodiscard]] std::int64_t of(std::size_t field, Content content) const {
    return fields.at(field).at(std::to_underlying(content));
  }
  /// Calls `visit` with each pair of counts of `one` and `other`, in their stored order.
  template <class One, class Other, class Visit>
  static void each(One& one, Other& other, const Visit& visit) {
    for (const auto count : {&Counts::entries, &Counts::bytes, &Counts::missing, &Counts::wide,
                             &Counts::values, &Counts::not_json}) {
      visit(one.*count, other.*count);
    }
    for (std::size_t field = 0; field < limits::index_fields; ++field) {
      for (std::size_t content = 1; content < contents; ++content) {
        visit(one.fields[field][content], other.fields[field][content]);
      }
    }
  }
  Counts& operator+=(const Counts& other) {
    each(*this, other, [](std::int64_t& own, std::int64_t more) { own += more; });
    return *this;
  }
  Counts& operator-=(const Counts& other) {
    each(*this, other, [](std::int64_t& own, std::int64_t less) { own -= less; });
    return *this;
  }
  bool operator==(const Counts&) const = default;
};

/// Why an index cannot use a value, or not all of it. The numeric values are stored on disk.
enum class Flaw : std::uint8_t { none = 0, not_json = 1, no_field = 2, unfit = 3, wide = 4 };

/// A record that shows the operator a flaw.
struct Example {
  Flaw flaw = Flaw::none;
  Bytes partition_key;
  Bytes sort_key;

  bool operator==(const Example&) const = default;
};

/// Adds an example, unless the list has it already, or has enough examples of the same flaw.
inline void add_example(std::vector<Example>& all, const Example& example) {
  if (std::cmp_less(std::ranges::count(all, example.flaw, &Example::flaw),
                    limits::index_examples) &&
      std::ranges::count(all, example) == 0) {
    all.push_back(example);
  }
}

/// The state of one index on one shard, for status and metrics.
struct Status {
  enum class State : std::uint8_t {
    building,
    ready,
    dropping,  ///< the epoch no longer has the index, and the shard erases its entries
    blocked,   ///< the node encrypts its data, and the index has the form TermForm::plain
    overfull,  ///< the index is built, but has too many wide records to answer a query
  };

  BucketId bucket;
  std::uint64_t id = 0;
  State state = State::building;
  double progress = 0;  ///< of the build, from 0 to 1
  Counts counts = {};
  std::vector<Example> examples = {};
  bool is_outdated = false;  ///< as in Progress
};

}  // namespace coterie::index
