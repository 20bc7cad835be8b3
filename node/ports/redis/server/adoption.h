#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "base/env/alarm.h"
#include "node/ports/redis/keyless/partition_walk.h"
#include "node/ports/redis/server/context.h"
#include "redis_formats/databases.h"

namespace coterie::redis {

/// The choices by which all shards serve buckets whose Redis settings are not in the epoch yet.
/// Any thread may use this object.
class InterimChoices {
 public:
  [[nodiscard]] std::optional<Choice> of(BucketId bucket) const;
  void set(std::vector<Choice> choices);

 private:
  mutable std::mutex mutex_;
  std::vector<Choice> choices_;
};

/// Brings the Redis settings of buckets into the epoch. It looks for the stored keys that
/// choose_databases() asks about, and proposes the result once all members can read it. Until then
/// the node serves by the same result. One shard of each node runs this object.
class Adoption {
 public:
  /// Asks the cluster to store the choices. A failure needs no answer: the proposal is repeated.
  using Propose = std::function<void(std::vector<Choice>)>;

  /// Sends its requests through `requests`, not through the client of `shard`.
  Adoption(const Context& shard, service::LocalClient& requests, InterimChoices& interim,
           Propose propose);

 private:
  /// The search for the answer to one Probe.
  struct Search {
    Probe probe;
    PartitionWalk::Task task;
    std::vector<std::shared_ptr<PartitionWalk>> walks = {};
    std::size_t walking = 0;
    std::uint32_t next_partition = 0;
  };

  void look();
  void forget_if_outdated(const RingView& view);
  void start_search(const Probe& probe);
  void continue_search();
  [[nodiscard]] bool is_proposer(const RingView& view) const;

  Context context_;
  InterimChoices& interim_;
  Propose propose_;
  Findings findings_;
  std::uint64_t runs_ = 0;  // a hash of the members' runs at the time of the findings
  std::unique_ptr<Search> search_;
  Instant next_search_;
  Instant next_proposal_;
  Alarm alarm_;
};

}  // namespace coterie::redis
