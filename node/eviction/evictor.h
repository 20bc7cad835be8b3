#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "node/common/port.h"
#include "node/eviction/cache.h"
#include "node/eviction/cleanup.h"
#include "node/eviction/division.h"
#include "node/eviction/exchange.h"
#include "node/eviction/pacer.h"
#include "node/eviction/remover.h"
#include "node/service/evictions.h"

namespace coterie::eviction {

/// Keeps the buckets that evict within their limits, on one shard
/// (docs/internals/keys-on-registers.md). It hears of each use of their keys, and works in steps.
/// Used by the shard's thread.
class Evictor final : public ShardTask, public service::Evictions {
 public:
  /// All shards of a node share `board`. `seed` must be random.
  Evictor(Shard& shard, Timers& timers, std::shared_ptr<Board> board, std::uint64_t seed);

  /// Lets all writes pass, and begins no further work.
  void stop() override;

  void note(const registers::RecordUse& use) override;
  void note_get(const Bucket& bucket, BytesView stored_key) override;
  void note_put(const Bucket& bucket, BytesView stored_key, const wire::Put& put) override;
  [[nodiscard]] bool begin(const Write& write) override;
  void delay(const Write& write, Instant until, std::move_only_function<void()> resume) override;
  void announce(const Write& write) override { paces_[write.bucket].pacer.announce(write.bytes); }
  void end(const Write& write) override { paces_[write.bucket].pacer.end(write.bytes); }
  void listen(Listener listener) override { remover_.listen(std::move(listener)); }
  [[nodiscard]] std::uint64_t evicted() const override { return remover_.evicted(); }
  [[nodiscard]] std::uint64_t leftover_bytes() const override;

 private:
  /// The state of a bucket that outlasts its flushes.
  struct Pace {
    Pacer pacer;
    std::uint64_t room_bytes = 0;
    std::uint64_t own_bytes = 0;  // the size of this shard's portion in the last step
    bool had_writes = false;      // true if that portion has announced writes
    Assessment assessment;
  };

  void follow_view();
  void stir();
  void step();
  void on_report(BytesView report, BytesView uses);
  void take_use(BytesView key, bool is_removal);
  [[nodiscard]] bool step_caches();
  [[nodiscard]] std::uint64_t room_for(const Bucket& bucket, const Assessment& assessment);
  void resume_writes();
  [[nodiscard]] Duration busy_pause() const;

  Shard& shard_;
  std::shared_ptr<const Epoch> epoch_;
  std::vector<NodeId> alive_;
  std::size_t alive_shards_ = 1;
  Division division_;
  Exchange exchange_;
  Remover remover_;
  Cleanup cleanup_;
  Cleanup follow_up_;  // in the copies for which other nodes decide
  std::map<BucketId, std::unique_ptr<Cache>> caches_;
  std::vector<std::unique_ptr<Cache>> retired_;
  std::map<BucketId, Pace> paces_;
  Bytes key_;                             // a member, so that note() reuses its buffer
  Instant heard_since_ = Instant::min();  // earlier reports describe other caches or deciders
  Instant busy_until_ = Instant::min();
  Instant next_heartbeat_ = Instant::min();
  bool is_stirred_ = false;  // true if something has happened since the last step
  bool is_stopped_ = false;
  Alarm alarm_;
};

/// Gives each shard of one node an Evictor.
[[nodiscard]] MakeShardTask evictors();

}  // namespace coterie::eviction
