#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/env/turns.h"
#include "base/wire/codec.h"
#include "node/common/background_budget.h"
#include "node/common/clamped_clock.h"
#include "node/common/ring_view.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/peers/connections.h"
#include "node/service/mesh.h"
#include "node/service/parked_frames.h"
#include "node/service/tenants/fair_shares.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/local_replicas.h"
#include "node/shard/queries/shard_indexes.h"
#include "node/shard/quorum_reads/own_votes.h"
#include "node/shard/waiting_requests.h"
#include "node/transfer/anti_entropy/comparison_answers.h"
#include "node/transfer/stream/stream_source.h"

namespace coterie {

/// Serves the requests that other nodes send about this shard's copies. A table in peer_requests.cc
/// has a row for each kind of request. Every answer waits until the data in it is durable. Used by
/// one thread.
class PeerRequests {
 public:
  struct Parts {
    RunId run;
    ClampedClock& clock;
    const Turns& turns;
    Store& store;
    LocalReplicas& replicas;
    quorum_reads::OwnVotes& quorum_reads;
    queries::ShardIndexes& indexes;
    transfer::ComparisonAnswers& comparisons;
    transfer::StreamSource& streams;
    DurableGate& gate;
    ParkedFrames& parked;
    BackgroundBudget& budget;
    tenants::FairShares& shares;
    Connections& connections;
    Mesh& mesh;
    /// Calls Shard::settle(), which tells the coordinator about lost links and sets its wake-up
    /// timer. The shard does this itself after each event that it handles. A request that had to
    /// wait for the disk resumes outside those events, so PeerRequests must make the call
    /// afterwards.
    std::function<void()> settle;
    MemoryGauge memory = {};
  };

  explicit PeerRequests(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] static bool takes(wire::Kind kind);
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  /// Like on_frame(), but the request does not wait for its bucket's share of the shard.
  void serve_at_once(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  void on_closed(ConnectionId connection) { waiting_.on_closed(connection); }
  void set_view(std::shared_ptr<const RingView> view) { view_ = std::move(view); }
  /// Call this when a new epoch arrives, to serve the requests that were waiting for it.
  void on_epoch();
  /// Number of requests that were dropped because their deadline had passed.
  [[nodiscard]] std::uint64_t expired() const { return expired_; }

 private:
  struct Answer {
    RestsOn rests;  // what must be durable before `frame` is sent
    Bytes frame;
  };
  struct Row;
  struct Table;

  [[nodiscard]] bool park(const Row& row, ConnectionId connection, const wire::FrameHeader& header,
                          BytesView body);
  [[nodiscard]] bool waits_for_share(ConnectionId connection, const wire::FrameHeader& header,
                                     BytesView body);
  void execute_in_turn(const Row& row, ConnectionId connection, const wire::FrameHeader& header,
                       BytesView body);
  void execute(const Row& row, ConnectionId connection, const wire::FrameHeader& header,
               BytesView body);
  [[nodiscard]] bool wait_for_epoch(const Row& row, ConnectionId connection,
                                    const wire::FrameHeader& header, BytesView body);
  [[nodiscard]] bool is_in_time(wire::FrameHeader& header, Instant came);
  void refuse(ConnectionId connection, std::uint64_t request_id, Error error);

  using Envelope = wire::Envelope;
  [[nodiscard]] Result<Answer> serve(const wire::ReplicaWrite& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::ReplicaRead& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::Glance& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::ReplicaScan& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::IndexScan& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::ReplicaInspect& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::RegisterPrepare& message,
                                     const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::PurgeList& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::PurgeRaise& message, const Envelope& envelope);
  [[nodiscard]] Result<Answer> serve(const wire::PurgeApply& message, const Envelope& envelope);

  Parts parts_;
  std::shared_ptr<const RingView> view_;
  WaitingRequests waiting_;
  ConnectionId asking_;  // of the request that is being executed
  std::uint64_t expired_ = 0;
};

}  // namespace coterie
