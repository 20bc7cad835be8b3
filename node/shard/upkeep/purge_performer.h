#pragma once

#include <memory>

#include "node/common/background_budget.h"
#include "node/common/clamped_clock.h"
#include "node/common/ring_view.h"
#include "node/peers/peer_calls.h"
#include "node/service/parked_frames.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/local_replicas.h"
#include "node/transfer/purge/purge.h"

namespace coterie {

/// Sends the requests of a purge to all owners of a partition, including this shard itself. An
/// owner's answer is held back until the data that it depends on is synced to disk.
class PurgePerformer final : public transfer::PurgePort {
 public:
  struct Parts {
    NodeId self;
    const ClampedClock& clock;
    LocalReplicas& replicas;
    DurableGate& gate;
    PeerCalls& calls;
    ParkedFrames& parked;
    BackgroundBudget& budget;
    /// Starts a new vote of the owners on the register stored at `key`. The vote also removes the
    /// register's expired records.
    std::function<void(PartitionId, BytesView key)> settle;
  };

  explicit PurgePerformer(const Parts& parts) : parts_(parts) {}

  void set_view(std::shared_ptr<const RingView> view) { view_ = std::move(view); }

  void list(NodeId owner, PartitionId partition, BytesView from,
            Done<transfer::PurgeListing> done) override;
  void raise(NodeId owner, PartitionId partition, const Raise& to, Done<Generation> done) override;
  void apply(NodeId owner, PartitionId partition, Generation generation,
             std::span<const transfer::PurgeEntry> entries, bool may_fold,
             Done<transfer::PurgeCompared> done) override;
  [[nodiscard]] bool is_alive(NodeId node) const override;
  [[nodiscard]] WallTime wall_now() const override;

 private:
  [[nodiscard]] wire::ReplicaScope scope(PartitionId partition, Generation generation) const;
  template <class Reply, class Out, class Message>
  void ask(NodeId owner, const Message& message, Done<Out> done,
           Result<Out> (*take)(const Reply& reply));

  void list_here(PartitionId partition, BytesView from, Done<transfer::PurgeListing> done);

  Parts parts_;
  std::shared_ptr<const RingView> view_;
};

}  // namespace coterie
