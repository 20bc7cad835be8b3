#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/env/turns.h"
#include "base/log.h"
#include "base/random.h"
#include "node/common/clamped_clock.h"
#include "node/common/memory_plan.h"
#include "node/common/port.h"
#include "node/common/ring_view.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/coordinator/coordinator.h"
#include "node/peers/connections.h"
#include "node/peers/packing_transport.h"
#include "node/peers/peer_calls.h"
#include "node/peers/peer_links.h"
#include "node/peers/shard_calls.h"
#include "node/ports/native/native_protocol.h"
#include "node/ports/native/range_removals.h"
#include "node/service/admission.h"
#include "node/service/change_numbers.h"
#include "node/service/local_client.h"
#include "node/service/mesh.h"
#include "node/service/parked_frames.h"
#include "node/service/placements.h"
#include "node/service/service.h"
#include "node/shard/coordinator_port.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/local_replicas.h"
#include "node/shard/drain.h"
#include "node/shard/inspections.h"
#include "node/shard/peer_requests.h"
#include "node/shard/queries/queries.h"
#include "node/shard/queries/shard_indexes.h"
#include "node/shard/quorum_reads/quorum_reads.h"
#include "node/shard/restore_requests.h"
#include "node/shard/shard_feeds.h"
#include "node/shard/shard_status.h"
#include "node/shard/snapshots/requests.h"
#include "node/shard/store_news.h"
#include "node/shard/upkeep/upkeep.h"
#include "storage/store.h"

namespace coterie {

/// One shard of a node. It wires together the components that serve clients and peers, hold the
/// shard's copies, and run background work. Used by one thread.
class Shard final : public TransportHandler {
 public:
  struct Environment {
    const RecordRoles& roles;
    const Clock& clock;
    Timers& timers;
    const Turns& turns;
    Store& store;
    Mesh& mesh;
    Log& log;
    /// Optional callback that reports the shard's progress in a change of owners, such as a durable
    /// fence or a complete copy. It runs on the shard's thread, possibly already during the shard's
    /// constructor.
    ShardStreams::OnEvidence on_evidence = {};
  };
  struct Options {
    NodeId node;
    RunId run;
    ShardIndex shard;
    std::uint16_t shards = 1;
    /// The id of the last power loss that may have destroyed writes, or 0 if there was none (see
    /// CopyDoubt).
    std::uint64_t doubt = 0;
    std::string build;
    std::uint64_t value_bytes = limits::value_bytes_default;
    std::uint64_t register_value_bytes = limits::register_bytes;  ///< in linearizable buckets
    service::Admission::Limits admission;
    coordinator::Options coordinator;
    Upkeep::Options upkeep;
    std::uint64_t note_bytes = UINT64_MAX;  ///< the room for the notes of all feeds
    Duration slow{0};  ///< requests slower than this are logged; 0 disables that logging
    MemoryPlan memory = {};
    MemoryGauge memory_gauge = {};
    service::FileRules file_rules = {};
    /// Makes the keys of hashed indexes. ShardLifecycle sets it.
    std::function<void(std::span<unsigned char>)> fill_secret = {};
  };

  Shard(const Environment& environment, Options options, Random random,
        std::shared_ptr<const RingView> view);
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;
  ~Shard() override;

  /// Sets the transport. Call this once, before anything else.
  void attach(Transport& transport);
  void set_view(std::shared_ptr<const RingView> view);
  [[nodiscard]] ShardStatus status() const;
  [[nodiscard]] const coordinator::Counters& counters() const { return coordinator_.counters(); }
  [[nodiscard]] const activity::RequestMeter& meter() const { return service_.meter(); }
  /// Like Store::partition_bytes(), without the partitions that have moved to other nodes.
  [[nodiscard]] std::vector<PartitionBytes> partition_bytes() const;
  /// Returns the anti-entropy component, so that admin commands can start, cancel, pause or resume
  /// it.
  [[nodiscard]] transfer::AntiEntropy& anti_entropy() { return upkeep_.repair().anti_entropy(); }
  [[nodiscard]] transfer::Scrub& scrub() { return upkeep_.repair().scrub(); }
  /// Returns the hello that this shard sends at the beginning of a connection. For an outgoing
  /// connection, `theirs` is the shard to reach. For an incoming one, it is this shard's own index.
  [[nodiscard]] wire::Hello hello(ShardIndex theirs) const;

  /// Asks each owner of `key` (in its on-disk form) for its version of the record. The answers are
  /// in owner order. `done` is called once, on this thread and within a bounded time, unless the
  /// shard is destroyed first.
  void inspect(BytesView key, InspectionsDone done);

  /// Returns the handoff component, so that admin commands can pause, resume or cancel it.
  [[nodiscard]] transfer::Handoff& handoff() { return upkeep_.handoff(); }

  /// Prepares the shard for shutdown: asks all connected clients and peers to switch to other
  /// nodes, but keeps serving requests. Call this only once. `done` is called once: when nothing is
  /// in progress and all clients have disconnected, or after limits::drain_most.
  void drain(std::move_only_function<void()> done);
  /// Makes the health checks fail. The shard goes on serving.
  void announce_stop() { service_.quorums().announce_stop(); }

  /// Returns the purge component, so that admin commands can start, pause or resume it.
  [[nodiscard]] transfer::Purge& purge() { return upkeep_.purge(); }
  [[nodiscard]] sizes::BucketSizes& sizes() { return upkeep_.sizes(); }
  /// Returns the store, so that admin commands can compact it.
  [[nodiscard]] Store& store() { return env_.store; }
  [[nodiscard]] bool has_clients() { return waiting_.budget.has_clients(); }
  [[nodiscard]] Timers& timers() { return env_.timers; }
  [[nodiscard]] HeldCopies& copies() { return replicas_.held(); }
  [[nodiscard]] const HeldCopies& copies() const { return replicas_.held(); }
  [[nodiscard]] const feed::NoteLogs& notes() const { return derived_.feeds.notes(); }
  /// Returns the component that runs queries for client protocols.
  [[nodiscard]] index::Finder& finder() { return derived_.queries; }
  [[nodiscard]] queries::ShardIndexes& indexes() { return derived_.indexes; }
  /// Returns this shard's incoming streams, so that their rate limit can be set.
  [[nodiscard]] transfer::Streams& streams() { return upkeep_.streams().streams(); }

  /// Adds a server for an additional client protocol, such as Redis. Such a server uses the shard
  /// through make_local_client(), connections() and the other accessors that follow.
  void add(std::unique_ptr<PortServer> server) { hosted_.servers.push_back(std::move(server)); }
  [[nodiscard]] PortServer& server(std::size_t index) { return *hosted_.servers[index]; }
  /// Adds work that has no connections. It uses the shard in the same way.
  void add(std::unique_ptr<ShardTask> task) { hosted_.tasks.push_back(std::move(task)); }
  [[nodiscard]] ShardTask& task(std::size_t index) { return *hosted_.tasks[index]; }
  /// Returns a new client for code that runs on this shard. `name` is a string literal that labels
  /// its requests in metrics, and `seed` a random number. All shards of a node must make the same
  /// clients in the same order before they serve requests, and keep them until they stop.
  [[nodiscard]] std::unique_ptr<service::LocalClient> make_local_client(
      std::string_view name, std::uint64_t seed,
      std::shared_ptr<service::ChangeNumbers> numbers = nullptr);
  /// The same for the node's own work; see activity::Caller::is_background.
  [[nodiscard]] std::unique_ptr<service::LocalClient> make_background_client(
      std::uint64_t seed, std::shared_ptr<service::ChangeNumbers> numbers = nullptr);
  [[nodiscard]] ParkedFrames& parked() { return waiting_.parked; }
  [[nodiscard]] Connections& connections() { return connections_; }
  [[nodiscard]] const RingView& view() const { return *view_; }
  [[nodiscard]] const ClampedClock& clock() const { return clock_; }
  [[nodiscard]] CopyPurges& purges() { return replicas_.purges(); }
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] ShardCalls& shard_calls() { return shard_calls_; }
  /// `evictions` must live as long as the shard serves requests.
  void set_evictions(service::Evictions& evictions) {
    service_.admission().set_evictions(evictions);
  }
  [[nodiscard]] service::Evictions* evictions() const { return service_.admission().evictions(); }
  /// Reports lost links to the shard's components, and sets the timer for the coordinator's next
  /// wake-up. Call this after handling each event.
  void settle();
  /// Checks the links that no request uses, and returns the live nodes that this shard cannot
  /// reach. Call this about once a second.
  [[nodiscard]] std::vector<Unreached> check_links();
  /// Returns the time of the oldest write that this shard has coordinated, and that no other site
  /// has confirmed.
  [[nodiscard]] std::optional<WallTime> unconfirmed_since() const;
  [[nodiscard]] RiskGaps risk_gaps() const;
  /// Avoids `node` until it answers, because another shard has found it silent.
  void doubt(NodeId node);

  // The next two functions receive requests and answers from other shards of this node (see Mesh).
  void on_passed(const PassedRequest& request) { service_.on_passed(request); }
  void on_passed_answer(coordinator::ClientHandle client, service::Answer answer) {
    service_.on_passed_answer(client, std::move(answer));
  }

  void on_open(ConnectionId connection, const wire::Hello& theirs) override;
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId connection, const Error& why) override;

 private:
  /// The tasks and servers from add(). `drain` waits for clients at a stop.
  struct Hosted {
    Drain drain;
    std::vector<std::unique_ptr<ShardTask>> tasks = {};
    std::vector<std::unique_ptr<PortServer>> servers = {};
  };

  /// Where work waits: requests for the disk, and background work for its turn.
  struct Waiting {
    ParkedFrames parked;
    BackgroundBudget budget;
  };

  /// The parts that serve the client port.
  struct Native {
    NativeProtocol protocol;
    RangeRemovals removals;
  };

  /// The parts that keep and serve what a shard derives from its records.
  struct Derived {
    ShardFeeds feeds;
    queries::ShardIndexes indexes;
    queries::Queries queries;
  };

  /// The parts that serve backups and restores.
  struct Backups {
    snapshots::Requests snapshots;
    RestoreRequests restores;
  };

  struct Table;

  [[nodiscard]] bool is_idle() const;
  /// Handles the frames inside a bundle or a compressed frame.
  void on_wrapped_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  void on_plain_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  void on_answer(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  [[nodiscard]] bool on_relayed(NodeId relay, const wire::FrameHeader& header, BytesView body);
  void leave_hint(PartitionId partition, BytesView key, NodeId target, Duration age);
  /// Stores a hint for an owner that has missed a relayed write. Returns false if it cannot.
  [[nodiscard]] bool keep_hint_as_relay(const wire::ReplicaWrite& write, NodeId target);
  void on_store_progress();
  /// Reports each link lost since the last call to the components that are waiting for answers on
  /// it.
  void report_lost_links();
  /// Lets the links send their probes, and moves requests away from those that are silent.
  void look_at_links();
  void report_slow();
  /// Moves requests away from the nodes that are slow now, and were not `before`.
  void leave_slow_nodes(const std::vector<SlowNode>& before);
  [[nodiscard]] coordinator::Carried carried_by(const PeerLinks::Target& target) const;
  [[nodiscard]] coordinator::Now now() const { return port_.now(); }

  // These functions build the constructor arguments for the shard's components.
  [[nodiscard]] ShardCalls::Parts shard_calls_parts();
  [[nodiscard]] service::Service::Parts service_parts(const Clock& own_clock);
  [[nodiscard]] service::Service::Options service_options() const;
  [[nodiscard]] CoordinatorPort::Parts port_parts();
  [[nodiscard]] quorum_reads::QuorumReads::Parts quorum_reads_parts();
  [[nodiscard]] BackgroundBudget::Parts budget_parts(const Clock& own_clock);
  [[nodiscard]] Upkeep::Parts upkeep_parts();
  [[nodiscard]] PeerRequests::Parts peer_requests_parts();
  [[nodiscard]] NoteRequests::Parts note_requests_parts();
  [[nodiscard]] queries::ShardIndexes::Parts indexes_parts();
  [[nodiscard]] queries::Queries::Parts queries_parts();
  [[nodiscard]] snapshots::Requests::Parts snapshots_parts();
  [[nodiscard]] coordinator::Options coordinator_options();

  ClampedClock clock_;
  // The shard's Environment. Its clock is replaced by clock_, which keeps the wall time close to
  // that of the other nodes.
  Environment env_;
  Options options_;
  std::shared_ptr<const RingView> view_;
  PackingTransport transport_;
  Connections connections_;
  PeerLinks links_;
  DurableGate gate_;
  LocalReplicas replicas_;
  Waiting waiting_;
  PeerCalls calls_;
  ShardCalls shard_calls_;
  service::Placements placements_;
  service::Service service_;
  Native native_;
  CoordinatorPort port_;
  coordinator::Coordinator coordinator_;
  quorum_reads::QuorumReads quorum_reads_;
  Upkeep upkeep_;
  Derived derived_;
  PeerRequests peer_requests_;
  Backups backups_;
  Alarm wakeup_;
  StoreNews store_news_;
  Hosted hosted_;
};

}  // namespace coterie
