#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "node/redis/keyless/partition_walk.h"

namespace coterie::redis {

/// Counts the keys of all databases in the background, for INFO. No node keeps these numbers, so a
/// count reads the beginning of every partition. Each shard has a Census, but only one of a node
/// counts at a time.
class Census {
 public:
  struct Count {
    std::size_t keys = 0;
    std::size_t expiring = 0;
  };
  struct State {
    std::map<BucketId, Count> counts;
    std::optional<Instant> counted_at;  ///< when the last complete count began
    bool is_running = false;
    Duration took = {};
    Instant rests_until;
  };
  /// The state that the shards of a node share.
  struct Shared {
    std::mutex mutex;
    State state;
  };

  Census(Context& context, std::shared_ptr<Shared> shared)
      : context_(context), shared_(std::move(shared)) {}

  /// Starts a count, unless one is running or the node rests from the last one. Returns how long
  /// it is worth waiting for the end of the running count.
  [[nodiscard]] Duration refresh(bool is_urgent);
  [[nodiscard]] State state() const;

 private:
  void start_walks();
  void on_walks_ended();
  void finish(bool is_complete);

  Context& context_;
  std::shared_ptr<Shared> shared_;
  Instant began_;
  std::vector<PartitionWalk::Task> tasks_;  // the databases that are left; the last is running
  std::uint32_t partition_ = 0;             // the next partition of that database
  Count sum_;
  std::vector<std::shared_ptr<PartitionWalk>> walks_;
  std::size_t walking_ = 0;
};

}  // namespace coterie::redis
