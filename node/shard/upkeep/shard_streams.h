#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "node/common/background_budget.h"
#include "node/common/ring_view.h"
#include "node/common/shard_evidence.h"
#include "node/peers/peer_calls.h"
#include "node/peers/peer_links.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/local_copies.h"
#include "node/shard/upkeep/shard_repair.h"
#include "node/transfer/hinted_handoff/record_hints.h"
#include "node/transfer/stream/stream.h"
#include "node/transfer/stream/stream_port.h"
#include "node/transfer/stream/stream_source.h"

namespace coterie {

/// Performs the I/O for transfer::Streams, the code that receives partitions: it sends requests to
/// other nodes, and writes to this shard's copies.
class StreamPerformer final : public transfer::StreamPort {
 public:
  struct Parts {
    NodeId self;
    HeldCopies& held;
    LocalCopies& copies;
    ShardCopies& repaired;
    DurableGate& gate;
    const PeerLinks& links;
    PeerCalls& calls;
    BackgroundBudget& budget;
  };

  explicit StreamPerformer(const Parts& parts) : parts_(parts) {}
  void set_view(std::shared_ptr<const RingView> view) { view_ = std::move(view); }

  [[nodiscard]] bool is_reachable(NodeId node) const override;
  bool ask(NodeId to, const wire::StreamOpen& message, Duration patience,
           Done<wire::StreamOpenReply> done) override;
  bool ask(NodeId to, const wire::StreamBatch& message, Duration patience,
           Done<wire::StreamBatchReply> done) override;
  [[nodiscard]] std::optional<Filling> filling(PartitionId partition) const override;
  [[nodiscard]] bool is_lost(PartitionId partition) const override;
  [[nodiscard]] Result<void> adopt_purges(PartitionId partition, Generation generation,
                                          Generation purged) override;
  [[nodiscard]] Result<void> keep(PartitionId partition, Generation generation, BytesView key,
                                  BytesView record) override;
  [[nodiscard]] Result<void> filled(PartitionId partition) override;
  void when_durable(LogPosition position, std::move_only_function<void()> then) override;

 private:
  /// Returns true if this node already owned the partition before the change in progress. Records
  /// are streamed to such an owner only during a resize.
  [[nodiscard]] bool stays(PartitionId partition) const;

  Parts parts_;
  std::shared_ptr<const RingView> view_;
};

/// Sends and receives the streams that copy partitions to new owners, for one shard. It also
/// reports what a change of owners waits for: which copies are complete, and which fences are
/// durable. Used by one thread.
class ShardStreams {
 public:
  /// Called when the shard's progress in a change of owners (ShardEvidence) has advanced: for
  /// example, a copy is complete or a fence is durable. Also called when the view has changed.
  using OnEvidence = std::function<void(ShardEvidence)>;
  struct Environment {
    const Clock& clock;
    BackgroundBudget& budget;
    Store& store;
    HeldCopies& held;
    LocalCopies& copies;
    DurableGate& gate;
    const PeerLinks& links;
    PeerCalls& calls;
    Log& log;
    const transfer::RecordHints& hints;
    OnEvidence on_evidence;
    ShardCopies::Settle settle;
  };

  ShardStreams(const Environment& environment, const transfer::Streams::Options& options,
               Random random);
  ShardStreams(const ShardStreams&) = delete;
  ShardStreams& operator=(const ShardStreams&) = delete;
  ~ShardStreams();

  /// Passes a new view to the streams, and reports the shard's progress in changes of owners again.
  /// Call this only once the shard can send frames, and after HeldCopies has the view's epoch.
  void set_view(const std::shared_ptr<const RingView>& view);
  [[nodiscard]] transfer::Streams& streams() { return streams_; }
  [[nodiscard]] transfer::StreamSource& source() { return source_; }
  [[nodiscard]] transfer::StreamsStatus status() const;

 private:
  [[nodiscard]] wire::PartitionEvidence evidence(PartitionId partition) const;
  void tell(PartitionId partition) const;
  void watch_hints();

  transfer::Streams::Options options_;
  const transfer::RecordHints& hints_;
  HeldCopies& held_;
  const BackgroundBudget& budget_;
  OnEvidence on_evidence_;
  ShardCopies copies_;
  StreamPerformer performer_;
  transfer::StreamSource source_;
  transfer::Streams streams_;
  // Set only while this node is leaving the cluster. It is the newest epoch's number, which goes
  // into the shard's reports of how many hints it still holds.
  std::optional<EpochNumber> leaves_since_;
  std::optional<ShardEvidence::Keeps> told_;
  Alarm hints_alarm_;
};

}  // namespace coterie
