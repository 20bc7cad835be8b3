#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/lifeline.h"
#include "node/eviction/function.h"
#include "node/service/evictions.h"
#include "node/service/local_client.h"
#include "ring/bucket.h"
#include "storage/records/record.h"

namespace coterie {
class Shard;
}

namespace coterie::eviction {

/// Returns the smallest R that finds every acknowledged write of a strict bucket. It is at least a
/// majority, because clients ask for a lower W than "all" while an owner is away.
[[nodiscard]] wire::Quorum r_meeting_writes(const Bucket& bucket, std::uint32_t replicas,
                                            bool is_resizing);

/// Returns a context that covers the siblings which expired long enough ago for a purge, and no
/// other sibling. It is empty if there is no such sibling.
[[nodiscard]] VersionVector expired_siblings(const Record& record, WallTime now);

/// Deletes keys through ordinary requests. Each delete names the version that this node holds, so
/// it spares a key that is written meanwhile. Used by the shard's thread.
class Remover {
 public:
  Remover(Shard& shard, std::uint64_t seed);

  struct Removal {
    BucketId bucket;
    Bytes stored_key;
    /// The keys to evict within the register; one empty key in an eventual bucket. Without keys,
    /// only expired and flushed data is removed.
    std::vector<Bytes> sort_keys = {};
    std::uint64_t bytes = 0;  ///< an estimate of the space that it frees
    /// If set, it is asked once the record is in memory, and may call the removal off.
    std::function<bool(const Removal&)> is_wanted = {};
    /// If set, it gets one Fate for each sort key, or nothing if the outcome is unknown. It may be
    /// called from within start().
    std::function<void(const Removal&, BytesView fates)> done = {};
  };
  void start(Removal removal);

  /// The removals in one bucket.
  struct Load {
    std::size_t keys = 0;  ///< in flight
    std::uint64_t bytes = 0;
    std::uint64_t freed_bytes = 0;  ///< since the reader has reset this field
  };
  [[nodiscard]] Load& load(BucketId bucket) { return loads_[bucket]; }
  [[nodiscard]] bool is_in_reach(BucketId bucket, BytesView partition_key) const {
    return requests_->is_in_reach(bucket, partition_key);
  }
  [[nodiscard]] std::uint64_t evicted() const { return evicted_; }
  void listen(service::Evictions::Listener listener) { listener_ = std::move(listener); }

 private:
  using Running = std::shared_ptr<const Removal>;

  void send(const Running& removal);
  void send_victims(const Running& removal, const Bucket& bucket, BytesView record);
  void send_delete(const Running& removal, const Bucket& bucket, BytesView record);
  void delete_siblings(const Running& removal, const VersionVector& expired);
  void read_and_delete(const Running& removal, const Bucket& bucket);
  void delete_seen(const Running& removal, BytesView context, Fate fate, wire::Quorum r = {},
                   wire::Quorum w = {});
  void finish(const Removal& removal, BytesView fates);
  void announce(const Removal& removal, BytesView fates);

  Shard& shard_;
  std::unique_ptr<service::LocalClient> requests_;
  std::map<BucketId, Load> loads_;
  std::uint64_t evicted_ = 0;
  service::Evictions::Listener listener_;
  Lifeline lifeline_;
};

/// Returns the context for the exact delete of a record. In an lww bucket, it lacks the window of a
/// repeated put, or the delete would also beat other writes from within that window. Only `lru`
/// may delete those, too.
[[nodiscard]] Bytes context_to_remove(BytesView key, const Record& record, const Bucket& bucket,
                                      bool has_expired);

}  // namespace coterie::eviction
