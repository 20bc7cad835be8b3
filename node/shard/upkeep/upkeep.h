#pragma once

#include <functional>
#include <memory>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/log.h"
#include "base/random.h"
#include "node/common/background_budget.h"
#include "node/common/clamped_clock.h"
#include "node/common/ring_view.h"
#include "node/shard/copies/copy_tender.h"
#include "node/shard/copies/local_replicas.h"
#include "node/shard/sizes/bucket_sizes.h"
#include "node/shard/upkeep/bucket_sweep.h"
#include "node/shard/upkeep/handoff_performer.h"
#include "node/shard/upkeep/purge_performer.h"
#include "node/shard/upkeep/shard_repair.h"
#include "node/shard/upkeep/shard_streams.h"
#include "node/transfer/hinted_handoff/handoff.h"
#include "node/transfer/purge/purge.h"

namespace coterie {

/// The background work of one shard. It sends owners the writes that they missed, compares copies,
/// purges deleted records, checks the disk for damage, fills new copies and erases old ones. Client
/// requests have priority. Used by one thread.
class Upkeep {
 public:
  struct Parts {
    const ClampedClock& clock;
    Timers& timers;
    BackgroundBudget& budget;
    Store& store;
    Log& log;
    LocalReplicas& replicas;
    DurableGate& gate;
    const PeerLinks& links;
    PeerCalls& calls;
    ShardCalls& shard_calls;
    ParkedFrames& parked;
    const service::Admission& admission;
    ShardStreams::OnEvidence on_evidence;
    /// Repairs a register by having its owners vote on it again. Used when simply copying the
    /// record fails, because the receiving owner has promised a higher ballot.
    ShardCopies::Settle settle;
  };
  struct PurgeOptions {
    bool is_enabled = true;
    Duration interval = limits::purge_interval_default;
    Duration longest_interval{};  ///< see transfer::Purge::Options
  };
  struct Options {
    // `handoff.self` need not be set: Upkeep's constructor fills in this node's id.
    transfer::Handoff::Options handoff;
    PurgeOptions purge;
    transfer::AntiEntropyOptions anti_entropy;
    transfer::ScrubOptions scrub;
    std::uint64_t stream_bytes_a_second = limits::stream_rate_bytes;
    std::uint64_t far_bytes_a_second = limits::site_link_rate_bytes;
    bool has_run_before = false;  ///< false in the first run of the shard on its data
  };

  Upkeep(const Parts& parts, NodeId self, ShardIndex shard, std::uint16_t shards,
         const Options& options, Random random);
  Upkeep(const Upkeep&) = delete;
  Upkeep& operator=(const Upkeep&) = delete;
  ~Upkeep();

  /// Passes a new view of the cluster to the background tasks handoff, purge, sweep and sizes.
  /// Parts::replicas must already have the view's epoch.
  void set_view(const std::shared_ptr<const RingView>& view);
  /// Passes the current view to anti-entropy, scrub and streams. Call this as soon as the shard can
  /// send frames, and again after each set_view().
  void set_view_of_senders();
  /// Schedules a comparison of this node's new copy with the copies of the other owners. Call it
  /// when a change of owners has finished and made this node an owner of the partition.
  void on_gained(PartitionId partition, const Epoch& epoch);

  [[nodiscard]] transfer::Handoff& handoff() { return handoff_; }
  [[nodiscard]] const transfer::Handoff& handoff() const { return handoff_; }
  [[nodiscard]] transfer::Purge& purge() { return purge_; }
  [[nodiscard]] const transfer::Purge& purge() const { return purge_; }
  [[nodiscard]] ShardRepair& repair() { return repair_; }
  [[nodiscard]] const ShardRepair& repair() const { return repair_; }
  [[nodiscard]] sizes::BucketSizes& sizes() { return sizes_; }
  [[nodiscard]] const sizes::BucketSizes& sizes() const { return sizes_; }
  [[nodiscard]] ShardStreams& streams() { return streams_; }
  [[nodiscard]] const ShardStreams& streams() const { return streams_; }

 private:
  NodeId self_;
  PurgeSchedule& schedule_;
  std::shared_ptr<const RingView> view_;
  HandoffPerformer handoff_performer_;
  transfer::Handoff handoff_;
  PurgePerformer purge_performer_;
  transfer::Purge purge_;
  ShardRepair repair_;
  ShardStreams streams_;
  CopyTender tender_;
  BucketSweep sweep_;
  sizes::BucketSizes sizes_;
};

}  // namespace coterie
