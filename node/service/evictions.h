#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>

#include "base/instant.h"
#include "base/wire/messages.h"
#include "node/registers/record_uses.h"
#include "ring/bucket.h"

namespace coterie::service {

[[nodiscard]] inline bool evicts(const Bucket& bucket) {
  return bucket.eviction != Eviction::none && bucket.max_bytes != 0 && !bucket.is_staging();
}

/// Returns the room that a write needs in a bucket that evicts. A request need not add as much as
/// it brings, so it gets at most a tenth of the limit.
[[nodiscard]] inline std::size_t room_of(const Bucket& bucket, std::size_t request_bytes) {
  constexpr std::size_t record_overhead_bytes = 64;
  return std::min<std::uint64_t>(request_bytes + record_overhead_bytes, bucket.max_bytes / 10 + 1);
}

/// What a shard needs from node/eviction. It is told only of buckets that evict.
class Evictions : public registers::RecordUses {
 public:
  /// Notes a get in an eventual bucket, if this node has a value for the key.
  virtual void note_get(const Bucket& bucket, BytesView stored_key) = 0;
  virtual void note_put(const Bucket& bucket, BytesView stored_key, const wire::Put& put) = 0;

  struct Write {
    BucketId bucket;
    std::size_t bytes = 0;
    std::uint64_t key_hash = 0;  ///< writes with the same hash keep their order
  };
  /// Returns false if the write must wait for eviction. The caller must then call delay().
  [[nodiscard]] virtual bool begin(const Write& write) = 0;
  /// Calls `resume` in a later event, when the write may begin or soon after `until`.
  virtual void delay(const Write& write, Instant until, std::move_only_function<void()> resume) = 0;
  /// Keeps room for a part of a transaction that has been answered, until that part is stored.
  virtual void announce(const Write& write) = 0;
  /// Call this once for each write that has begun, was resumed or was announced.
  virtual void end(const Write& write) = 0;

  using Listener = std::function<void(BucketId, std::span<const BytesView> keys)>;
  /// `listener` hears of the keys that this shard evicts, under the names that clients gave them.
  virtual void listen(Listener listener) = 0;
  /// Returns the number of keys that this shard has evicted.
  [[nodiscard]] virtual std::uint64_t evicted() const = 0;
  /// Returns the size of the flushed keys that this shard's copies still store.
  [[nodiscard]] virtual std::uint64_t leftover_bytes() const = 0;
};

}  // namespace coterie::service
