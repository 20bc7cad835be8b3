#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env/clock.h"
#include "base/env/datagrams.h"
#include "base/env/file.h"
#include "base/env/mailbox.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/env/worker.h"
#include "base/log.h"
#include "base/random.h"
#include "node/control/control.h"
#include "node/process/disk_watch.h"
#include "node/process/shard_loops.h"
#include "node/service/mesh.h"

namespace coterie {

/// What a node must do before it serves clients with a view.
enum class ViewVerdict : std::uint8_t {
  serve,
  wait,  ///< shards that have not begun to serve ask again later
  restart,
};

/// Manages a node from startup to shutdown. It decides when the shards open, start serving and
/// stop, and relays events between them and the Control object. The caller supplies the threads,
/// network and files, so that the simulator can run this code too. Used by the control loop; the
/// shards call the functions inherited from Mesh.
class Lifecycle final : public Mesh {
 public:
  /// All of these must outlive this object. The shards must end before this object is destroyed.
  struct Parts {
    const Clock& clock;
    Timers& timers;
    /// Runs tasks on the control loop.
    Mailbox& mailbox;
    FileSystem& files;
    /// The thread that uses `files` once the control loop runs. If this is null, the loop does so
    /// itself.
    Worker* worker = nullptr;
    Log& log;
    ShardLoops& shards;
    /// Stops accepting connections to the shards.
    std::function<void()> close_doors;
    /// Ends the control loop. Called once, when everything else has ended.
    std::function<void()> exit;
    /// Called about once a second, to check resources of the machine such as file descriptors and
    /// disk space. May be left empty.
    std::function<void()> look_at_machine = {};
    /// Called when all shards have opened their data, which proves that the storage key is right.
    /// The shards begin only when it has called its argument. May be left empty.
    std::function<void(std::function<void()>)> on_shards_opened = {};
    /// Returns why the node is not ready although its shards serve, or an empty string. May be left
    /// empty.
    std::function<std::string()> obstacle = {};
    /// Passes the free disk space of the shards to its argument, within a bounded time. If this is
    /// empty, the loop itself asks `files`.
    std::function<void(std::function<void(std::uint64_t)>)> disk_free = {};
    /// See Control::Environment::on_action. May be left empty.
    std::function<void(const autopilot::Action&)> on_action = {};
    /// Gets each view of a member before the shards do. May be left empty.
    std::function<ViewVerdict(const RingView&)> review = {};
  };

  Lifecycle(Parts parts, Control::Options options, Random random);
  Lifecycle(const Lifecycle&) = delete;
  Lifecycle& operator=(const Lifecycle&) = delete;

  /// Starts communicating with other nodes. Call this once, after Control::open().
  void start(Transport& transport, Datagrams& datagrams);
  /// Finishes the requests in progress (waiting at most limits::drain_most), leaves the cluster's
  /// gossip, closes the shards, and then calls Parts::exit. Calling stop() more than once is safe.
  void stop();
  /// Makes the health checks fail, serves for `node.stop_delay_s`, and then calls stop().
  void stop_after_delay();
  /// Returns an error if the node has to exit for any reason other than stop(). `refused` means
  /// that the node must not be restarted with this data directory.
  [[nodiscard]] const Result<void>& outcome() const { return outcome_; }
  /// Returns true if the node has stopped only in order to start again.
  [[nodiscard]] bool wants_restart() const { return wants_restart_ && !is_stop_announced_; }
  /// Returns the member that this node must recover as before it starts again, if any.
  [[nodiscard]] const std::optional<Comeback::Order>& comeback() const { return comeback_; }

  [[nodiscard]] Control& control() { return control_; }
  [[nodiscard]] const Control& control() const { return control_; }
  [[nodiscard]] const Control::Options& options() const { return options_; }
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  /// Returns true if all shards have started serving and have not stopped yet.
  [[nodiscard]] bool has_begun() const { return stage_ == Stage::serving; }
  /// Returns true if all shards are serving and this node trusts its wall clock enough to timestamp
  /// writes.
  [[nodiscard]] bool is_serving() const { return has_begun() && control_.is_clock_settled(); }
  [[nodiscard]] std::string obstacle() const { return parts_.obstacle ? parts_.obstacle() : ""; }
  /// Returns true if this node was in no cluster when it started, and serves no requests yet.
  [[nodiscard]] bool is_newcomer() const { return is_new_ && !is_serving() && !is_retired_; }
  /// Returns true if the Redis and S3 ports take connections.
  [[nodiscard]] bool serves_ports() const { return is_serving() && obstacle().empty(); }
  /// Checks the hello of a new connection. `role` says whether it arrived at the client door or the
  /// peer door. Returns the shard that will serve the connection, or the reason for refusing it.
  [[nodiscard]] Result<ShardIndex> admit(const wire::Hello& hello, wire::Role role) const;

  /// Runs a task on a shard's event loop. The task is dropped if the shard is not serving. Returns
  /// false if the shard's mailbox is full, or its loop is stuck or has ended.
  [[nodiscard]] bool post(ShardIndex shard, std::move_only_function<void(Shard&)> task);
  /// Calls `ask` for each shard, on that shard's loop. When all shards have answered, or the
  /// timeout `patience` has expired, calls `done` with the answers on the control loop. If no shard
  /// is serving, calls `done` immediately.
  template <class Answer>
  void ask_shards(const std::function<Answer(const Shard&)>& ask, Duration patience,
                  std::function<void(std::vector<Answer>)> done);

 private:
  enum class Stage : std::uint8_t { none, opening, serving, ending };

  [[nodiscard]] Control::Environment environment();
  [[nodiscard]] ShardLifecycle::Options options_of(ShardIndex shard, const Epoch& epoch);
  template <class Call>
  void for_each_shard(const Call& call) const {
    for (std::uint16_t i = 0; i < options_.identity.shards; ++i) call(ShardIndex{i});
  }

  void on_view(const std::shared_ptr<const RingView>& view);
  /// Returns true if the shards may begin to serve.
  bool review(const RingView& view);
  void open_shards(const Epoch& epoch);
  void on_shard_opened(ShardIndex shard, const Result<OwnLog>& result);
  void on_compared();
  void begin_shards();
  void log_when_ready();
  void on_restored(const Error& why);
  void look_at_logs();
  void restart();
  void on_comeback(Comeback::Order order);
  void check_disks();
  void check_loop(ShardIndex shard);
  void announce_disks();
  void look_at_copies();
  void note_copies(ShardIndex shard, WeakCopies copies);
  void look_at_links();
  struct Unconfirmed {
    WallTime since;  // zero if the shard has no write to announce
    RiskGaps gaps;
  };
  void look_at_unconfirmed();
  void note_unconfirmed(ShardIndex shard, Unconfirmed news);
  void note_unreached(ShardIndex shard, std::vector<Unreached> nodes);
  void collect_sizes(bool with_partitions, std::function<void(NodeSizes)> done);
  void find_epoch_in_use(std::function<void(EpochNumber)> done);
  void retire(const std::shared_ptr<const RingView>& view);
  void look_at_return();
  /// Lets all shards finish their requests. Calls `drained` on the control loop each time a shard
  /// has finished. Returns how many calls there will be.
  std::size_t drain_shards(const std::function<void()>& drained);
  void on_part_ended();
  void finish();
  void end_shards();
  void exit_when_stored();

  bool pass_on(ShardIndex to, PassedRequest request) override;
  void answer(ShardIndex to, coordinator::ClientHandle client, service::Answer answer) override;
  bool run_on(ShardIndex to, std::function<void(ShardCalls&)> task) override;
  void seek_epoch(NodeId from) override;
  void doubt(NodeId node) override;
  bool report_slow(ShardIndex from, const std::vector<SlowNode>& nodes) override;

  Parts parts_;
  Control::Options options_;
  Control control_;
  Stage stage_ = Stage::none;      // how far the shards have come, from startup to shutdown
  std::size_t shards_opened_ = 0;  // number of shards that have read their logs
  /// The newest report of each shard on its copies that do not count in all quorums.
  std::map<ShardIndex, WeakCopies> weak_;
  /// For each shard, the live nodes that it cannot reach.
  std::map<ShardIndex, std::vector<Unreached>> unreached_;
  std::map<ShardIndex, std::vector<SlowNode>> slow_;
  std::map<ShardIndex, Unconfirmed> unconfirmed_;
  DiskWatch disks_{parts_.log};
  bool do_files_hang_ = false;  // those of the control loop
  bool is_new_ = false;         // this node had no cluster at its start
  bool is_retired_ = false;     // this node is not a member, or is being removed as dead
  bool is_stop_announced_ = false;
  bool wants_restart_ = false;
  bool is_stopping_ = false;
  bool is_finished_ = false;  // shutdown has ended everything except the shards
  // The number of components (each shard, plus gossip) that are still shutting down after stop().
  std::size_t parts_to_end_ = 0;
  // The number of shards that are still finishing their requests after this node was removed from
  // the cluster.
  std::size_t parts_to_retire_ = 0;
  TimerId stop_timer_;
  Result<void> outcome_;
  std::optional<Comeback::Order> comeback_;
};

template <class Answer>
void Lifecycle::ask_shards(const std::function<Answer(const Shard&)>& ask, Duration patience,
                           std::function<void(std::vector<Answer>)> done) {
  struct Collecting {
    std::vector<Answer> answers;
    std::function<void(std::vector<Answer>)> done;
    std::size_t awaited = 0;
    TimerId timer;

    void finish() {
      if (done) std::exchange(done, nullptr)(std::move(answers));
    }
  };
  // Collects the shards' answers. They are passed to `done` when the last shard answers or the
  // timer fires, whichever comes first.
  const auto all = std::make_shared<Collecting>();
  all->done = std::move(done);
  if (has_begun()) {
    for_each_shard([&](ShardIndex shard) {
      const bool posted = post(shard, [this, all, ask](const Shard& running) {
        (void)parts_.mailbox.post([this, all, answer = ask(running)]() mutable {
          if (!all->done) return;
          all->answers.push_back(std::move(answer));
          if (--all->awaited > 0) return;
          parts_.timers.cancel(all->timer);
          all->finish();
        });
      });
      if (posted) ++all->awaited;
    });
  }
  if (all->awaited == 0) return all->finish();
  all->timer = parts_.timers.start(patience, [all] { all->finish(); });
}

}  // namespace coterie
