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
#include "base/env/posix/system.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/random.h"
#include "node/common/file_jobs.h"
#include "node/common/identity.h"
#include "node/common/ring_view.h"
#include "node/common/shard_evidence.h"
#include "node/config/config.h"
#include "node/control/autopilot/autopilot.h"
#include "node/control/autopilot/comeback.h"
#include "node/control/control_requests.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/epochs/epoch_fetcher.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/epochs/epoch_pushes.h"
#include "node/control/epochs/founding.h"
#include "node/control/epochs/running_changes.h"
#include "node/control/epochs/voting.h"
#include "node/control/members/address_correction.h"
#include "node/control/members/calls.h"
#include "node/control/members/gossip_driver.h"
#include "node/control/members/gossip_news.h"
#include "node/control/members/known_names.h"
#include "node/control/members/membership.h"
#include "node/control/members/membership_status.h"
#include "node/control/members/unheard_nodes.h"
#include "node/control/members/view_publisher.h"
#include "node/control/orders/flush_orders.h"
#include "node/control/orders/key_orders.h"
#include "node/control/orders/node_survey.h"
#include "node/control/orders/orders.h"
#include "node/control/orders/settings_survey.h"
#include "node/control/orders/topology.h"
#include "node/control/recovery/fence_requests.h"
#include "node/control/recovery/mark_keeper.h"
#include "node/control/recovery/restore_check.h"

namespace coterie {

/// What operators have begun at this node and not finished.
struct OpenOrders {
  std::size_t staged_changes = 0;
  bool is_rotating_keys = false;
};

/// Does the work of the control loop: it gossips, forms a new cluster and stores the epochs. It
/// creates and connects the components for these tasks, and publishes their state as RingViews. All
/// calls must come from one thread.
class Control final : public TransportHandler, public DatagramHandler {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    FileJobs files;
    Log& log;
    /// Measures how much data this node holds, and also the size of each partition if
    /// `with_partitions` is true. The callback runs on the control loop within a bounded time. If
    /// `sizes` is not set, only the free disk space is known.
    std::function<void(bool with_partitions, std::function<void(NodeSizes)>)> sizes = {};
    /// Asks each shard how far its log has advanced. The answers arrive shortly afterwards through
    /// note_log().
    std::function<void()> look_at_logs = {};
    /// Called once, when this node may begin to serve. See is_compared() for what it checks first.
    std::function<void()> on_compared = {};
    /// Called once if this node must stop serving immediately, because its data directory is an old
    /// copy or is in use by another process, or because it cannot store the epoch that removes it.
    /// The call may come from inside a member function of Control.
    std::function<void(const Error&)> on_restored = {};
    /// Called on every member for each new action of the autopilot, whichever node has taken it.
    std::function<void(const autopilot::Action&)> on_action = {};
    /// Called once if this empty node should recover as a member. The call may come from inside a
    /// member function of Control.
    std::function<void(Comeback::Order)> on_comeback = {};
    /// See EpochPushes::Seams::epoch_in_use. If it is not set, the node has no shards.
    std::function<void(std::function<void(EpochNumber)>)> epoch_in_use = {};
  };
  struct Options {
    Config config;
    Identity identity;
    RunId run;
    std::string build;
    gossip::Settings gossip;
    /// True if the data directory contains shard files. A directory with shard files but no epoch
    /// is treated as damaged rather than empty.
    bool has_data = false;
    /// The number of other nodes that remember how much data this node has stored. They notice if
    /// this node starts from an old copy of its data directory. With 0, nodes remember nothing
    /// about each other.
    std::size_t mark_keepers = limits::mark_keepers;
    /// Returns unpredictable bits for keys and nonces. Only simulations replace this function.
    std::function<std::uint64_t()> secret_bits = random_bits;
    /// The node's name if the configuration sets none.
    std::string host_name = {};
  };
  /// Called on the control loop whenever the ring or the state of a member changes, starting when
  /// this node gets its first epoch.
  using OnView = std::function<void(std::shared_ptr<const RingView>)>;

  Control(Environment environment, Options options, Random random, OnView on_view);
  Control(const Control&) = delete;
  Control& operator=(const Control&) = delete;

  /// Loads the epochs and votes stored on disk. Errors: corrupt, io.
  [[nodiscard]] Result<void> open();
  /// Starts to communicate with other nodes. Call this once.
  void start(Transport& transport, Datagrams& datagrams);
  /// Tells the other nodes that this node is shutting down. Calls `done` when they have received
  /// the news, or after one second.
  void leave(std::function<void()> done);

  using Decided = std::move_only_function<void(Result<void>)>;
  /// Proposes `next` as the epoch after the newest one that this node knows. Calls `done` once.
  /// If an epoch was decided, this node adopts that epoch before the call. Errors: those of
  /// Proposal::Outcome::result, and these:
  /// - refused: this node is still proposing another epoch
  /// - unavailable: this node belongs to no cluster yet
  /// - invalid_argument: `next` cannot follow the newest epoch
  void propose(std::shared_ptr<const Epoch> next, Decided done) {
    decisions_.propose(std::move(next), std::move(done));
  }

  using Answered = std::move_only_function<void(Result<topology::Answer>)>;
  /// Executes an operator's order that concerns the ring. Calls `done` once on the control loop,
  /// either during this call or later. Errors:
  /// - unavailable: there is no cluster yet, or too few nodes answer
  /// - not_found, invalid_argument, refused: the message says what is wrong and what to do
  /// - overloaded: too many orders came at once
  void order(topology::Order order, Answered done);
  /// Deletes the Redis keys of these buckets at one moment; see FlushOrders::flush().
  void flush(std::vector<BucketId> buckets, FlushOrders::Done done);
  /// Executes an operator's order that manages the gossip keys. The errors are listed in
  /// orders/key_orders.h.
  void order_keys(const KeyOrder& order, KeysAnswered done);

  /// Asks all nodes, and says what the autopilot would do now. It changes nothing. Errors:
  /// unavailable if this node is no member.
  void advise(Autopilot::Advised done);
  /// Returns what held the autopilot back at this node's last look. Only the few nodes that would
  /// propose its steps look regularly; at the others, the list is empty.
  [[nodiscard]] const std::vector<autopilot::Hold>& autopilot_holds() const {
    return autopilot_.holds();
  }

  /// Fetches a newer epoch from the node `from`, which is known to have one. Does nothing if a
  /// fetch is already in progress.
  void seek_epoch(NodeId from) { fetcher_.seek(from); }

  /// Records a shard's report on the partitions that are changing owners: which of the shard's
  /// copies are complete, and which fences are durable.
  void note_evidence(const ShardEvidence& evidence) { changes_.note(evidence); }
  /// Returns the changes of owners that are in progress, and what each is waiting for, as far as
  /// this node knows.
  [[nodiscard]] std::vector<ChangeProgress> changes() const { return changes_.progress(); }

  /// Tells the other nodes which of this node's copies are currently unsure and so count towards no
  /// quorum. `marks` is a bitmap of their partitions, made by mark_partitions(). This may be called
  /// before start().
  void note_unsure(BytesView marks) { gossip_.note_unsure(marks); }
  /// Tells the other nodes which live nodes this node cannot reach on their peer ports.
  void note_unreached(std::vector<Unreached> nodes) { gossip_.note_unreached(std::move(nodes)); }
  /// Announces the nodes that answer this node late.
  void note_slow(std::vector<SlowNode> nodes) { gossip_.note_slow(std::move(nodes)); }
  void note_disks(const DiskTrouble& disks) { gossip_.note_disks(disks); }
  void note_unconfirmed(std::optional<WallTime> since, RiskGaps gaps) {
    gossip_.note_unconfirmed(since, gaps);
  }
  /// Announces the copies that do not count towards quorums, and asks for a fence for copies that
  /// do not vote. `damaged` lists partitions with unreadable records. Each is announced as unsure,
  /// unless one of its owners is away or has a bad disk. The node must have an epoch.
  void note_copies(const WeakCopies& copies, std::vector<PartitionId> damaged = {});
  /// Says why this node cannot get the fence that lets its copies vote again, if that is so.
  [[nodiscard]] const std::optional<std::string>& fence_obstacle() const {
    return fences_.obstacle();
  }

  /// Records a shard's report of how far its log has advanced. Until is_compared() is true, the
  /// shard must not serve its records or send them to other nodes.
  void note_log(ShardIndex shard, const OwnLog& log) { restore_.note_log(shard, log); }
  /// Returns true once this node may serve. At startup, it first checks that its data directory is
  /// not an old copy. Other nodes remember how far its logs and votes had come, so it asks them. If
  /// the directory holds less than they remember, the node must not serve.
  ///
  /// The node waits at most limits::marks_patience for the answers, or longer with several
  /// sites. It still checks any that arrive later. But if the autopilot replaces dead members, the
  /// node waits for the first answer, however long that takes.
  [[nodiscard]] bool is_compared() const { return restore_.is_compared(); }
  /// If the data directory is an old copy or is in use by another process, returns a message that
  /// explains why this node must not serve and what to do. Otherwise returns nullopt.
  [[nodiscard]] const std::optional<std::string>& restored() const { return restore_.restored(); }
  [[nodiscard]] const std::optional<Recovery>& recovery() const {
    return restore_.own().recovery();
  }

  /// Returns the nodes that are running but whose gossip does not arrive, as a map from gossip
  /// address to reason.
  [[nodiscard]] const std::map<Address, Silence>& silences() const {
    return unheard_nodes_.silent_nodes().known();
  }
  /// Returns advice for the operator if another process is using this node's id, and nullopt
  /// otherwise.
  [[nodiscard]] std::optional<std::string> double_trouble() const {
    return unheard_nodes_.duplicate_ids().trouble();
  }

  /// Returns the hello that this node sends on gossip connections.
  [[nodiscard]] wire::Hello hello() const;
  /// Checks whether this node may communicate with the sender of a hello. The peer door (role
  /// `peer`) accepts only members of this node's epoch that are not being removed as dead. Errors:
  /// refused, or unavailable if there is no epoch yet.
  [[nodiscard]] Result<void> admits(const wire::Hello& theirs) const;

  /// Returns the last published view, or nullptr before the first epoch.
  [[nodiscard]] const std::shared_ptr<const RingView>& view() const { return views_.last(); }
  /// Builds an up-to-date view of the cluster. It includes updates that are not published to the
  /// shards, such as the latest epoch numbers of other members.
  [[nodiscard]] std::shared_ptr<const RingView> look() const { return views_.look(); }
  /// Returns true if the newest epoch names this node, no change is removing it as dead, and its
  /// cluster was not founded by mistake. Otherwise this node must not serve.
  [[nodiscard]] bool is_member() const { return members_.is_member() && !founding_.mistake(); }
  /// Returns messages that explain why this node is not in a cluster and what to do about it. The
  /// list is empty if the node is a member.
  [[nodiscard]] std::vector<std::string> blockers() const { return status_.blockers(); }
  [[nodiscard]] const gossip::Gossip& gossip() const { return gossip_.gossip(); }
  [[nodiscard]] gossip::Counters gossip_counters() const { return gossip_.counters(); }
  [[nodiscard]] NodeNames names() const { return names_.all(); }
  [[nodiscard]] OpenOrders open_orders() const;
  /// All that the control loop writes to the data directory goes through this object.
  [[nodiscard]] FileJobs& files() { return env_.files; }
  [[nodiscard]] NodeSurvey& survey() { return survey_; }
  [[nodiscard]] ClockStatus clock_status() const { return views_.clock().status(); }
  /// Returns true once this node's clock has been compared with the clocks of other nodes, or if no
  /// node answered within limits::clock_patience. Until then this node should not issue timestamps.
  [[nodiscard]] bool is_clock_settled() const { return views_.clock().is_settled(); }

  void on_open(ConnectionId connection, const wire::Hello& theirs) override;
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId connection, const Error& why) override;
  void on_datagram(const Address& from, BytesView packet) override;

 private:
  [[nodiscard]] RestoreCheck::Seams restore_seams();
  [[nodiscard]] Founding::Seams founding_seams();
  [[nodiscard]] EpochPushes::Seams pushes_seams();
  [[nodiscard]] Orders::Seams orders_seams();
  [[nodiscard]] Autopilot::Seams autopilot_seams();

  void begin();
  void choose_times();
  void on_interval();
  void on_gossip(const gossip::Event& event);
  void on_unheard(const Address& door, std::optional<Silence> why);
  void adopt(const std::shared_ptr<const Epoch>& epoch, EpochLog::Adopted then);
  void on_adopted(bool is_news);
  void end_if_removed_by(const Epoch& unstored);
  void learn(const std::shared_ptr<const Epoch>& epoch, EpochLog::Adopted then);
  void note_foreign(const std::shared_ptr<const Epoch>& epoch);

  Environment env_;
  Options options_;
  EpochLog epochs_;
  Voting voting_;
  Calls calls_;
  GossipKeys keys_;
  GossipDriver gossip_;
  Membership members_;
  KnownNames names_;
  UnheardNodes unheard_nodes_;
  ViewPublisher views_;
  MarkKeeper mark_keeper_;
  RestoreCheck restore_;
  Founding founding_;
  MembershipStatus status_;
  EpochDecisions decisions_;
  EpochFetcher fetcher_;
  RunningChanges changes_;
  NodeSurvey survey_;
  SettingsSurvey settings_{survey_, views_, options_.config};
  Orders orders_;
  Autopilot autopilot_;
  AddressCorrection address_;
  FenceRequests fences_;
  ControlRequests requests_;
};

}  // namespace coterie
