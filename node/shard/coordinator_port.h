#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/wire/codec.h"
#include "node/common/clamped_clock.h"
#include "node/common/ring_view.h"
#include "node/coordinator/common/outbox.h"
#include "node/coordinator/coordinator.h"
#include "node/peers/peer_links.h"
#include "node/peers/relays.h"
#include "node/service/local_client.h"
#include "node/service/mesh.h"
#include "node/service/placements.h"
#include "node/service/service.h"
#include "node/shard/missed_changes.h"
#include "node/shard/unconfirmed_changes.h"

namespace coterie {

/// Connects a shard's coordinator to the rest of the system. It sends the coordinator's requests to
/// other nodes, brings back their answers, and hands the results to the Service. Used by one
/// thread.
class CoordinatorPort final : public coordinator::Outbox {
 public:
  struct Parts {
    ClampedClock& clock;
    Mesh& mesh;
    PeerLinks& links;
    Relays& relays;
    service::Placements& placements;
    service::Service& service;
    /// Notes that `target` may lack the current record of `key`, since a write `age` ago.
    std::function<void(PartitionId, BytesView key, NodeId target, Duration age)> leave_hint;
    /// Marks the copy of `target` for anti-entropy. It has missed a write that is `age` old.
    std::function<void(PartitionId, NodeId target, Duration age)> mark;
    /// Asks anti-entropy to compare the copy of `target` soon, because it may lack a write.
    std::function<void(PartitionId, NodeId target)> compare_soon;
    coordinator::Coordinator& coordinator;
    Timers& timers;
    /// Makes the calls of transactions on other registers.
    std::unique_ptr<service::LocalClient> rpcs;
  };

  explicit CoordinatorPort(Parts parts);
  void set_view(std::shared_ptr<const RingView> view);

  /// Handles a frame from another node. Returns false if the frame is not a reply to one of the
  /// coordinator's requests.
  bool on_frame(NodeId from, const wire::FrameHeader& header, BytesView body);
  [[nodiscard]] std::uint64_t hints_left() const { return hints_left_; }
  /// Counts a frame that the shard could not decode, like the replies of that kind.
  void count_undecodable() { ++undecodable_; }
  [[nodiscard]] std::uint64_t undecodable() const { return undecodable_; }
  [[nodiscard]] const UnconfirmedChanges& unconfirmed() const { return unconfirmed_; }
  [[nodiscard]] coordinator::Now now() const;

  std::uint32_t send(std::span<const coordinator::Target> targets,
                     const wire::ReplicaWrite& message, Instant deadline) override;
  std::uint32_t send(std::span<const coordinator::Target> targets, const wire::ReplicaRead& message,
                     Instant deadline) override;
  std::uint32_t send(std::span<const coordinator::Target> targets, const wire::ReplicaScan& message,
                     Instant deadline) override;
  std::uint32_t send(std::span<const coordinator::Target> targets,
                     const wire::RegisterPrepare& message, Instant deadline) override;
  std::uint32_t send_by_site(std::span<const coordinator::Target> targets,
                             const wire::ReplicaWrite& message, Instant deadline,
                             bool may_wait) override;
  std::uint32_t send_change(std::span<const coordinator::Target> targets,
                            const wire::ReplicaWrite& message, Instant deadline) override;
  void send_rpc(std::uint64_t id, BucketId bucket, registers::Rpc rpc) override;
  void reply(coordinator::ClientHandle client, const wire::ApplyReply& reply) override;
  void reply(coordinator::ClientHandle client, const wire::PutReply& reply) override;
  void reply(coordinator::ClientHandle client, const wire::GetReply& reply) override;
  void reply(coordinator::ClientHandle client, const wire::ScanReply& reply) override;
  void fail(coordinator::ClientHandle client, const Error& error) override;
  void leave_hint(PartitionId partition, BytesView key, NodeId target, Instant written) override;
  void seek_epoch(NodeId from, EpochNumber epoch) override;
  coordinator::Placement placement(PartitionId partition, bool is_sloppy, bool is_put) override;
  bool is_first_choice(PartitionId partition) override;
  bool pass_on(coordinator::ClientHandle client, PartitionId partition, const wire::Apply& apply,
               Instant deadline) override;
  transition::Quorums quorums(BucketId bucket) const override;
  [[nodiscard]] FlushState flush_state(BucketId bucket) const override;

 private:
  struct Unsent {
    std::uint64_t id = 0;
    BucketId bucket;
    registers::Rpc rpc;
  };

  void run_rpcs();
  void mark_far_owners(PartitionId partition, Instant sent);
  [[nodiscard]] bool on_missed(const MissedChanges::Copy& copy);
  void confirm_change(NodeId from, std::uint64_t request_id);
  [[nodiscard]] wire::Envelope envelope(Instant deadline) const;
  [[nodiscard]] bool send_frame(const coordinator::Target& target, PartitionId partition,
                                Bytes&& frame);
  template <class Message>
  std::uint32_t send_all(std::span<const coordinator::Target> targets, const Message& message,
                         Instant deadline);
  template <class Reply>
  bool hand_over(NodeId from, const wire::FrameHeader& header, BytesView body);

  Parts parts_;
  std::shared_ptr<const RingView> view_;
  // An RPC may be for this very shard, and the coordinator must not be entered twice. So RPCs leave
  // in an event of their own.
  std::vector<Unsent> unsent_;
  Alarm rpcs_due_;
  UnconfirmedChanges unconfirmed_;  // for the owners in other sites
  MissedChanges missed_;            // for the owners in this site
  std::uint64_t hints_left_ = 0;
  std::uint64_t undecodable_ = 0;
};

}  // namespace coterie
