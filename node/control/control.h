#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env/clock.h"
#include "base/env/datagrams.h"
#include "base/env/file.h"
#include "base/env/system.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/env/worker.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/random.h"
#include "node/config.h"
#include "node/control/address_correction.h"
#include "node/control/calls.h"
#include "node/control/door_requests.h"
#include "node/control/epoch_decisions.h"
#include "node/control/epoch_fetcher.h"
#include "node/control/epoch_log.h"
#include "node/control/founding.h"
#include "node/control/gossip_driver.h"
#include "node/control/gossip_news.h"
#include "node/control/key_orders.h"
#include "node/control/membership.h"
#include "node/control/node_survey.h"
#include "node/control/orders.h"
#include "node/control/restore_check.h"
#include "node/control/running_changes.h"
#include "node/control/standing.h"
#include "node/control/strangers.h"
#include "node/control/topology.h"
#include "node/control/view_publisher.h"
#include "node/control/voting.h"
#include "node/control/witness.h"
#include "node/identity.h"
#include "node/ring_view.h"
#include "node/shard_evidence.h"

namespace coterie {

/// Does the work of the control loop: it gossips, forms a new cluster and keeps the epochs. It
/// creates the parts that do this, connects them with each other, and publishes what they know as
/// RingViews. All calls must come from one thread.
class Control final : public TransportHandler, public DatagramHandler {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    FileSystem& files;
    Log& log;
    /// Measures how much data this node holds. If `with_partitions` is true, it also measures each
    /// partition. It calls back on this loop within a limited time. If this function is not set,
    /// only the free disk space is known.
    std::function<void(bool with_partitions, std::function<void(NodeSizes)>)> sizes = {};
    /// Asks each shard how much its log holds. The answers arrive soon through note_log().
    std::function<void()> look_at_logs = {};
    /// Called once, when this node may begin to serve: is_compared() is true from then on.
    std::function<void()> on_compared = {};
    /// Called once if this node must stop serving at once, because its data directory is an old
    /// copy or is in use by another process. It may be called while a function of this class is
    /// still running.
    std::function<void(const Error&)> on_restored = {};
    /// A thread that writes files which need not be durable at once. If this is nullptr, the
    /// control loop writes them.
    Worker* worker = nullptr;
  };
  struct Options {
    Config config;
    Identity identity;
    RunId run;
    std::string build;
    gossip::Settings gossip;
    /// True if the data directory holds files of a shard. Without an epoch such a directory is
    /// damaged, not empty.
    bool has_data = false;
    /// The number of other nodes that remember how much data this node has stored. They notice if
    /// this node starts from an old copy of its data directory. With 0, nodes remember nothing
    /// about each other.
    std::size_t witnesses = limits::witnesses;
    /// Returns unpredictable bits for keys and nonces. Only simulations replace this function.
    std::function<std::uint64_t()> secret_bits = random_bits;
  };
  /// Called on this loop whenever the ring or the state of a member has changed. The first call
  /// comes with the first epoch.
  using OnView = std::function<void(std::shared_ptr<const RingView>)>;

  Control(Environment environment, Options options, Random random, OnView on_view);
  Control(const Control&) = delete;
  Control& operator=(const Control&) = delete;

  /// Reads the epochs and votes of earlier runs. Returns `corrupt` or `io` if that fails.
  [[nodiscard]] Result<void> open();
  /// Starts to communicate with other nodes. Call this once.
  void start(Transport& transport, Datagrams& datagrams);
  /// Tells the other nodes that this node leaves. Calls `done` when they have heard it, or after
  /// one second.
  void leave(std::function<void()> done);

  /// Proposes `next` as the epoch after the newest one that this node knows. Calls `done` once,
  /// after this node has adopted the decided epoch, if there is one. Errors: those of
  /// Proposal::Outcome::result, and these:
  /// - refused: this node is still proposing another epoch
  /// - unavailable: this node belongs to no cluster yet
  /// - invalid_argument: `next` cannot follow the newest epoch
  using Decided = std::move_only_function<void(Result<void>)>;
  void propose(std::shared_ptr<const Epoch> next, Decided done) {
    decisions_.propose(std::move(next), std::move(done));
  }

  /// Carries out an operator's order that concerns the ring. Calls `done` once on this loop, either
  /// within this call or later. Errors:
  /// - unavailable: there is no cluster yet, or too few nodes answer
  /// - not_found, invalid_argument, refused: the message says what is wrong and what to do
  /// - overloaded: too many orders came at once
  using Answered = std::move_only_function<void(Result<topology::Answer>)>;
  void order(topology::Order order, Answered done);
  /// Carries out an order about the keys of gossip packets. key_orders.h names the errors.
  void order_keys(const KeyOrder& order, KeysAnswered done) {
    carry_out(order, keys_, members_, std::move(done));
  }

  /// Fetches the epoch of `from`, which is known to have a newer one. Does nothing if an epoch is
  /// being fetched already.
  void seek_epoch(NodeId from) { fetcher_.seek(from); }

  /// Takes a shard's report about the partitions whose owners change. It says which copies are
  /// complete in this shard, and which fences are durable.
  void note_evidence(const ShardEvidence& evidence) { changes_.note(evidence); }
  /// Returns the changes of owners that are under way, and what each waits for as far as this node
  /// knows.
  [[nodiscard]] std::vector<ChangeProgress> changes() const { return changes_.progress(); }

  /// Tells the other nodes which copies of this node count towards no quorum at present. `marks`
  /// comes from mark_partitions(). This may be called before start().
  void note_unsure(BytesView marks) { gossip_.note_unsure(marks); }

  /// Takes a report about how much a shard's log holds. Until is_compared() is true, the shard must
  /// not serve its records or send them to other nodes.
  void note_log(ShardIndex shard, const OwnLog& log) { restore_.note_log(shard, log); }
  /// Returns true once this node may serve. At its start, the node asks all others how much data
  /// they remember it storing. If it holds less than that, its data directory is an old copy, and
  /// it must not serve.
  ///
  /// The node waits at most limits::marks_patience for the answers, but still checks late ones.
  [[nodiscard]] bool is_compared() const { return restore_.is_compared(); }
  /// Says why this node must not serve and what to do. Returns nullopt unless its data directory is
  /// an old copy or is in use by another process.
  [[nodiscard]] const std::optional<std::string>& restored() const { return restore_.restored(); }
  [[nodiscard]] const std::optional<Recovery>& recovery() const {
    return restore_.own().recovery();
  }

  /// Returns the nodes that run although gossip does not hear them, each with the reason. The key
  /// is the node's gossip door.
  [[nodiscard]] const std::map<Address, Silence>& silences() const {
    return strangers_.silent_nodes().known();
  }
  /// If another process uses this node's id, says what to do about it. Otherwise returns nullopt.
  [[nodiscard]] std::optional<std::string> double_trouble() const {
    return strangers_.doubles().trouble();
  }

  /// Returns the hello that this node sends at gossip doors.
  [[nodiscard]] wire::Hello hello() const;
  /// Checks whether this node may communicate with the sender of a hello. The peer door (role
  /// `peer`) accepts only members of this node's epoch, without those that are being removed as
  /// dead. Errors: refused, or unavailable if there is no epoch yet.
  [[nodiscard]] Result<void> admits(const wire::Hello& theirs) const;

  /// Returns the last published view, or nullptr before the first epoch.
  [[nodiscard]] const std::shared_ptr<const RingView>& view() const { return views_.last(); }
  /// Returns a new view with the state of this moment. It also contains changes that are not
  /// published to the shards, such as new epoch numbers of other members.
  [[nodiscard]] std::shared_ptr<const RingView> look() const { return views_.look(); }
  /// Returns true if the newest epoch names this node and no change is removing it as dead.
  /// Otherwise this node must not serve.
  [[nodiscard]] bool is_member() const { return members_.is_member(); }
  /// Says why this node does not belong to a cluster and what to do. Returns an empty list for a
  /// member.
  [[nodiscard]] std::vector<std::string> blockers() const { return standing_.blockers(); }
  [[nodiscard]] const gossip::Gossip& gossip() const { return gossip_.gossip(); }
  [[nodiscard]] gossip::Counters gossip_counters() const { return gossip_.counters(); }
  [[nodiscard]] NodeSurvey& survey() { return survey_; }
  [[nodiscard]] ClockStatus clock_status() const { return views_.clock().status(); }
  /// Returns true once this node's clock has been compared with other clocks, or no node answered
  /// within limits::clock_patience. Until then this node should make no timestamps.
  [[nodiscard]] bool is_clock_settled() const { return views_.clock().is_settled(); }

  void on_open(ConnectionId connection, const wire::Hello& theirs) override;
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId connection, const Error& why) override;
  void on_datagram(const Address& from, BytesView packet) override;

 private:
  [[nodiscard]] RestoreCheck::Seams restore_seams();
  [[nodiscard]] Founding::Seams founding_seams();
  [[nodiscard]] Orders::Seams orders_seams();

  void begin();
  void on_interval();
  void adopt(const std::shared_ptr<const Epoch>& epoch);
  void learn(const std::shared_ptr<const Epoch>& epoch);

  Environment env_;
  Options options_;
  EpochLog epochs_;
  Voting voting_;
  Calls calls_;
  GossipKeys keys_;
  GossipDriver gossip_;
  Membership members_;
  Strangers strangers_;
  ViewPublisher views_;
  Witness witness_;
  RestoreCheck restore_;
  Founding founding_;
  Standing standing_;
  EpochDecisions decisions_;
  EpochFetcher fetcher_;
  RunningChanges changes_;
  NodeSurvey survey_;
  Orders orders_;
  AddressCorrection address_;
  GossipNews news_;
  DoorRequests requests_;
};

}  // namespace coterie
