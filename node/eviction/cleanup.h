#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/lifeline.h"
#include "node/eviction/remover.h"
#include "node/eviction/walk.h"
#include "ring/epoch.h"
#include "storage/records/record_counts.h"

namespace coterie::eviction {

/// Removes expired keys and the leftovers of flushes from Redis databases and from buckets with a
/// limit. While an absent node holds up the purges, it also frees the space of expired values in
/// all other eventual buckets. It reads only the partitions whose counts show such data. For
/// expired registers, it reads only the slices that are due. Used by the shard's thread.
class Cleanup final : private Walk::Visitor {
 public:
  /// Without a remover, it changes only this node's copies. It also raises the first expiry in the
  /// counts, after another owner has removed the keys. Otherwise DBSIZE would not trust the counts
  /// of this copy.
  Cleanup(Shard& shard, Remover* remover) : shard_(shard), remover_(remover), walk_(shard, *this) {}

  /// Call this also when a member has gone or come back.
  void set_epoch(const Epoch& epoch, const std::vector<PartitionId>& partitions);
  /// `is_urgent` says that a bucket needs room. Returns true if the next step should follow soon.
  [[nodiscard]] bool step(bool is_urgent);

 private:
  struct Watched {
    bool is_cache = false;  ///< true if expired keys are deleted also while all nodes are there
    bool is_linearizable = false;
    std::uint64_t flushes = 0;
    /// The first and the last of the flushes that have followed each other closely.
    Instant first_flush = {};
    Instant last_flush = {};
    bool is_visited = false;            // in the walk's partition
    std::uint64_t first_expiry_ms = 0;  // no record there expires earlier
    /// For each partition, the visits in a row that have found no expired key.
    std::map<PartitionId, unsigned> vain_visits = {};
  };

  [[nodiscard]] bool enter(PartitionId partition) override;
  [[nodiscard]] std::size_t tries_a_step() const override;
  [[nodiscard]] std::optional<std::vector<KeyRange>> ranges(PartitionId partition) override;
  [[nodiscard]] bool visit(PartitionId partition, BytesView key, BytesView record) override;
  void leave(PartitionId partition, bool is_whole) override;
  /// Returns false if the sums of the whole shard show that no partition needs a visit.
  [[nodiscard]] bool may_have_work() const;
  [[nodiscard]] bool has_expired(const Weight& weight) const;
  /// Returns true if a purge of the walk's partition would be due, but has to wait for a node.
  [[nodiscard]] bool awaits_purge(const Weight& weight) const;
  [[nodiscard]] bool is_purge_blocked(PartitionId partition) const;
  [[nodiscard]] std::size_t pending() const { return due_.size() + to_shrink_.size(); }
  void shrink(const Bytes& key);

  Shard& shard_;
  Remover* remover_;
  std::map<BucketId, Watched> buckets_;
  std::vector<Remover::Removal> due_;
  std::vector<Bytes> to_shrink_;  // keys of records whose values this copy drops on its own
  std::vector<NodeId> absent_;
  bool is_blocked_ = false;         // is_purge_blocked() of the walk's partition
  bool needs_all_records_ = false;  // true if the due slices of that partition are not enough
  std::size_t due_most_ = 0;
  std::size_t in_flight_ = 0;
  std::uint64_t now_ms_ = 0;
  Instant rests_until_ = Instant::min();
  bool was_rich_ = false;  // true if the last step has found much to remove
  Walk walk_;
  Lifeline lifeline_;
};

}  // namespace coterie::eviction
