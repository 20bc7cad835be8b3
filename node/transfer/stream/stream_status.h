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
    queued,     ///< waiting for the shard's other streams, or for the rate limit
    streaming,  ///< records are being received
    held,       ///< the stream is blocked; `why` gives the reason
    paused,     ///< an operator has paused the change
    covered,    ///< this node has received all records of the partition
  };
  PartitionId partition;
  std::uint64_t change = 0;
  Phase phase = Phase::queued;
  NodeId source;    ///< the source that was asked most recently; zero if none yet
  std::string why;  ///< what blocks the stream; empty if nothing does
  /// True in the first seconds in which the stream waits for its source to begin the change.
  bool is_starting = false;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  /// The total number of records to transfer, as reported by the sources asked so far.
  std::uint64_t records_total = 0;
  /// The estimated size of the whole transfer, extrapolated from the records received so far.
  /// nullopt until the first record arrives.
  std::optional<std::uint64_t> bytes_total;
  std::uint64_t bytes_a_second = 0;
  std::optional<std::chrono::seconds> left;
};
[[nodiscard]] const char* name(StreamStatus::Phase phase);

/// What keeps the streams of a shard from running faster.
enum class StreamBound : std::uint8_t { rate, clients, disk, sources };
[[nodiscard]] const char* name(StreamBound bound);

/// The state of all incoming streams of one shard.
struct StreamsStatus {
  std::vector<StreamStatus> streams;  // sorted by partition
  std::optional<StreamBound> bound;   ///< nullopt if no stream is running
  std::uint64_t bytes_a_second_most = 0;
  /// The most recently measured transfer rate, or 0 if no stream has run yet.
  std::uint64_t bytes_a_second_measured = 0;
  // The next four counters are totals since the process started.
  std::uint64_t batches = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t failures = 0;  ///< requests that were refused or not answered
  std::size_t serving = 0;     ///< streams that this shard sends to new owners
};

}  // namespace coterie::transfer
