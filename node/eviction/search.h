#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "node/eviction/recency.h"
#include "node/eviction/walk.h"
#include "ring/bucket.h"
#include "storage/records/register.h"

namespace coterie::eviction {

/// Looks in the store for the keys of one bucket that its Recency lacks. Used by the shard's
/// thread.
///
/// A partition is *in doubt* if it may have strangers. In any other partition, an unknown key is a
/// new one whose use has not been heard, so it counts as just used.
class Search final : private Walk::Visitor {
 public:
  /// `bucket` and `recency` must outlive this object.
  Search(Shard& shard, const Bucket& bucket, Recency& recency);

  void set_partitions(const std::vector<PartitionId>& partitions) {
    walk_.set_partitions(partitions);
  }
  /// Notes that the partition may have strangers, which were not used after the time `used`.
  void doubt(PartitionId partition, Instant used);
  /// Returns the number of strangers in a partition, which has `keys` keys that may be evicted.
  [[nodiscard]] std::uint64_t count_strangers(PartitionId partition, std::uint64_t keys);
  /// No stranger was used after this time.
  [[nodiscard]] Instant strangers_used() const { return strangers_used_; }
  /// Reads about `records` records, unless enough strangers have been found.
  void step(std::size_t records);

 private:
  [[nodiscard]] bool enter(PartitionId partition) override;
  [[nodiscard]] bool visit(PartitionId partition, BytesView key, BytesView record) override;
  void leave(PartitionId partition, bool is_whole) override;
  [[nodiscard]] std::size_t read_large_register(std::size_t records);
  void meet(BytesView stored_key, const RegisterEntry& entry);
  void meet(BytesView key);

  Shard& shard_;
  const Bucket& bucket_;
  Recency& recency_;
  std::vector<bool> is_in_doubt_;  // by partition; entering a partition clears its flag
  Instant strangers_used_ = Instant::min();
  PartitionId partition_;         // of the walk
  bool finds_strangers_ = false;  // true while the walk is in a partition that was in doubt
  Bytes large_key_;               // a register whose keys must be read before the walk goes on
  Bytes large_from_;              // the next sort key in that register
  Walk walk_;
};

}  // namespace coterie::eviction
