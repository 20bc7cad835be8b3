#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"

namespace coterie::transfer {

/// The state of one partition that this node receives, for status and metrics.
struct StreamStatus {
  enum class Phase {
    queued,     ///< the partition waits until others of this shard are done
    streaming,  ///< records arrive
    held,       ///< something blocks the stream; `why` says what
    paused,     ///< an operator has paused the change
    covered,    ///< this node has received everything that it needs
  };
  PartitionId partition;
  std::uint64_t change = 0;
  Phase phase = Phase::queued;
  NodeId source;    ///< the node that was asked last; zero if none was
  std::string why;  ///< what blocks the stream; empty if nothing does
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  /// Number of records in the copies of those sources that have been asked.
  std::uint64_t records_total = 0;
  /// The estimated size of these records, based on those that have arrived. nullopt until the first
  /// record has arrived.
  std::optional<std::uint64_t> bytes_total;
  std::uint64_t bytes_a_second = 0;
  std::optional<std::chrono::seconds> left;
};
[[nodiscard]] const char* name(StreamStatus::Phase phase);

/// The state of all streams by which one shard receives partitions.
struct StreamsStatus {
  std::vector<StreamStatus> streams;  // sorted by partition
  std::uint64_t bytes_a_second_most = 0;
  /// The speed that was measured when streams ran last, or 0 if none has run yet.
  std::uint64_t bytes_a_second_measured = 0;
  // The next four numbers are counted from the start of the process.
  std::uint64_t batches = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t failures = 0;  ///< requests that were refused or not answered
  std::size_t serving = 0;     ///< streams that this shard sends to new owners
};

}  // namespace coterie::transfer
