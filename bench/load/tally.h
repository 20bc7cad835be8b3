#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "base/error.h"
#include "base/histogram.h"
#include "bench/workload/workload.h"

namespace coterie::bench {

/// The results of operations of one kind, or of several kinds together.
struct KindTally {
  std::uint64_t answered = 0;
  /// The number of reads that were answered, but found no value.
  std::uint64_t missing = 0;
  std::uint64_t failed = 0;
  Histogram latency;  // latency of answered operations
  Histogram failing;  // how long failed operations took

  void add(const KindTally& other);
};

struct ErrorTally {
  std::uint64_t count = 0;
  std::string message;  // the message of the first error counted
};

/// The results of operations, by kind and by error.
struct Tally {
  std::array<KindTally, kinds> by_kind;
  std::map<ErrorCode, ErrorTally> errors;

  void add_answer(Kind kind, Duration latency, bool is_missing);
  void add_failure(Kind kind, Duration latency, const Error& error);
  void add(const Tally& other);
  [[nodiscard]] const KindTally& of(Kind kind) const {
    return by_kind[static_cast<std::size_t>(kind)];
  }
  /// Returns the totals for all kinds of operations except Kind::resolve. Those extra reads only
  /// fetch a context and are not part of the workload.
  [[nodiscard]] KindTally operations() const;
};

}  // namespace coterie::bench
