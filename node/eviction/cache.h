#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/eviction/portions.h"
#include "node/eviction/recency.h"
#include "node/eviction/remover.h"
#include "node/eviction/search.h"
#include "ring/bucket.h"

namespace coterie::eviction {

/// One bucket that evicts, in the partitions for which one shard decides. It chooses the victims.
/// Used by the shard's thread.
class Cache {
 public:
  Cache(Shard& shard, Remover& remover, Bucket bucket);

  [[nodiscard]] const Bucket& bucket() const { return bucket_; }
  /// Returns false if the bucket has changed so much that it needs a new Cache.
  [[nodiscard]] bool suits(const Bucket& bucket) const;
  /// `partitions` must be sorted. `memory_bytes` limits the order of the keys.
  void configure(const Bucket& bucket, const std::vector<PartitionId>& partitions,
                 std::size_t memory_bytes);

  void use(BytesView key, PartitionId partition);
  void forget(BytesView key) { recency_.forget(key); }
  [[nodiscard]] bool knows(BytesView key) const { return recency_.knows(key); }

  /// Begins a step: reads the counts, and describes this shard's part of the bucket.
  [[nodiscard]] Portion measure();
  /// Evicts what this shard owes, as far as one step can.
  void evict(const Assessment& assessment);
  /// Frees some memory of a cache that is no longer used. Returns true once it may be destroyed.
  [[nodiscard]] bool dissolve();

 private:
  using Removals = std::map<Bytes, Remover::Removal>;  // by stored key

  void shrink(std::size_t keys_most);
  [[nodiscard]] std::optional<Recency::Victim> take_victim();
  [[nodiscard]] std::optional<std::uint64_t> key_bytes_in(BytesView stored_key) const;
  [[nodiscard]] std::uint64_t choose(const Recency::Victim& victim, Removals& removals);
  [[nodiscard]] Remover::Removal removal_of(const Bytes& stored_key);
  void on_removed(const Remover::Removal& removal, BytesView fates);

  Shard& shard_;
  Remover& remover_;
  Bucket bucket_;
  std::vector<PartitionId> partitions_;
  std::size_t memory_bytes_ = 0;
  Recency recency_;
  Search search_;
  double key_bytes_ = 0;  // the average size of a key
  /// The strangers that have yet to be found; 0 if they are too few to wait for.
  std::uint64_t strangers_ = 0;
  std::uint64_t most_unknown_ = 0;  // the most keys of unknown age since there were none
  std::size_t removals_ = 0;        // in flight
};

}  // namespace coterie::eviction
