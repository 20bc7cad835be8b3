#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/instant.h"
#include "base/wire/messages_changes.h"
#include "node/control/orders/node_facts.h"

namespace coterie {

/// Turns this node's counters of requests into the work per minute for each partition.
///
/// A request counts 1 at its coordinator, and a write counts another 1/2 at each owner. If clients
/// choose the coordinator, each of the `replicas` owners gets an equal part.
class RequestRates {
 public:
  /// The lasting rate is judged over this many intervals between samples.
  static constexpr std::size_t intervals = 8;

  /// Takes a sample of the counters, which must be sorted by partition.
  void note(Instant now, std::vector<RequestCounts> counts);
  /// Returns the rates that were reached in more than half of the last intervals. So a burst
  /// counts for nothing, however high it is.
  [[nodiscard]] std::vector<wire::PartitionRequests> lasting(std::uint32_t replicas) const;
  /// Returns the rates since the latest sample that is a few seconds old, given today's counters.
  [[nodiscard]] std::vector<wire::PartitionRequests> recent(
      Instant now, const std::vector<RequestCounts>& counts, std::uint32_t replicas) const;

 private:
  struct Sample {
    Instant at;
    std::vector<RequestCounts> counts;
  };
  [[nodiscard]] static wire::PartitionRequests rate(const Sample& from, const Sample& to,
                                                    PartitionId partition, std::uint32_t replicas);

  std::deque<Sample> samples_;  // the oldest first
};

}  // namespace coterie
