#include "tests/sim/changes.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "ring/transition/entries.h"

namespace coterie::sim {
namespace {

constexpr Duration idle_bound = 60s;
constexpr Duration change_bound = 300s;
constexpr Duration alike_bound = 60s;
constexpr Duration close_look = 1ms;
constexpr Duration early = 300ms;
constexpr int rounds_most = 16;
/// Seeds from this one on have a linearizable bucket. Lower ones find the planted bugs.
constexpr std::uint64_t first_with_registers = 10'000;
// For so long a node may serve before it learns that it must not.
constexpr Duration serves_most = 3s;

const char* name_of(Stage entered) {
  switch (entered) {
    case Stage::open:
      return "open";
    case Stage::cut_over:
      return "cut over";
    case Stage::aborting:
      return "aborting";
    case Stage::stable:
      break;
  }
  return "end";
}

}  // namespace

Changes::Wish Changes::draw_wish(Random& random) {
  const double which = random.unit();
  if (which < 0.3) return Wish::shuffle;
  if (which < 0.42) return Wish::join;
  if (which < 0.57) return Wish::leave;
  if (which < 0.71) return Wish::replace;
  return which < 0.86 ? Wish::replace_dead : Wish::remove;
}

Changes::Changes(std::uint64_t seed)
    : seed_(seed),
      random_(seed ^ 0x6d6f7665),
      goal_{.wish = draw_wish(random_)},
      is_sloppy_(random_.chance(0.25)),
      uses_interval_(random_.chance(0.3)),
      writes_all_(!is_sloppy_ && random_.chance(0.2)),
      has_restores_(goal_.wish != Wish::remove && goal_.wish != Wish::replace_dead &&
                    random_.chance(0.5)),
      cluster_(seed, draw_cluster()),
      watch_(cluster_),
      operators_(goal_, {.cluster = cluster_,
                         .watch = watch_,
                         .random = random_,
                         .tally = tally_,
                         .bad = bad_,
                         .running_member = [this] { return some_member(true); },
                         .crash = std::bind_front(&Changes::crash, this),
                         .run_until = std::bind_front(&Changes::run_until, this)}) {
  Workload::Settings settings;
  settings.keys = static_cast<std::size_t>(20 + random_.below(120));
  settings.value_bytes_most = random_.chance(0.2) ? 20000 : 300;
  settings.remove = random_.chance(0.3) ? 0.3 : 0.05;
  // A power loss may take writes to interval buckets. Only some runs use such buckets, so that the
  // others can check every write.
  settings.uses_interval = uses_interval_;
  if (goal_.new_replicas != 0) {
    // The oracles know only the first number of copies, so they could not judge other quorums.
    settings.own_quorum = 0;
    history_.w_after_resize = goal_.new_replicas / 2 + 1;
  }
  workload_ = std::make_unique<Workload>(cluster_, history_, settings);
  if (seed >= first_with_registers) {
    registers_ = std::make_unique<RegisterClients>(cluster_, random_.fork());
  }
}

Cluster::Settings Changes::draw_cluster() {
  Cluster::Settings settings;
  settings.has_runs = seed_ % 4 == 3;
  settings.has_cold_reads = seed_ % 3 == 0;
  settings.has_registers = seed_ >= first_with_registers;
  settings.nodes = static_cast<std::size_t>(4 + random_.below(2));
  if (seed_ >= first_with_resize) draw_resize(settings);
  settings.shards =
      random_.chance(0.5) ? std::vector<std::uint16_t>{1} : std::vector<std::uint16_t>{2, 1, 3};
  settings.vary_values(seed_);
  settings.store.segment_bytes = std::size_t{32768} << random_.below(4);
  settings.draw_checkpoints(random_);
  settings.sloppy = is_sloppy_;
  // Most runs have no anti-entropy. An owner that misses a write then never gets it later, so the
  // change itself must not lose it. Runs in which data is lost need anti-entropy.
  settings.anti_entropy.enabled = uses_interval_ || has_restores_;
  settings.anti_entropy.interval_s = 3;
  if (!is_sloppy_) settings.hints.hints = 0;
  if (writes_all_) settings.w = settings.replicas;
  return settings;
}

void Changes::draw_resize(Cluster::Settings& settings) {
  settings.nodes += static_cast<std::size_t>(random_.below(2));
  // A majority survives the loss of a node only if there are three copies.
  const std::uint64_t least =
      goal_.wish == Wish::remove || goal_.wish == Wish::replace_dead ? 3 : 1;
  settings.replicas = static_cast<std::uint32_t>(least + random_.below(settings.nodes - least));
  goal_.new_replicas = static_cast<std::uint32_t>(1 + random_.below(settings.nodes - 2));
  if (goal_.new_replicas >= settings.replicas) ++goal_.new_replicas;
  if (std::min(settings.replicas, goal_.new_replicas) < 3) has_restores_ = false;
}

std::optional<Violation> Changes::run() {
  choose();
  for (auto* node : members()) start(*node);
  become_alike();
  if (goal_.leaver != nullptr) goal_.leaver_id = goal_.leaver->id();
  if (registers_) registers_->start();
  write();
  if (!bad_ && random_.chance(0.8)) workload_->start();
  const bool is_dead = goal_.wish == Wish::remove || goal_.wish == Wish::replace_dead;
  if (!bad_ && is_dead) lose_for_good();
  if (goal_.newcomer != nullptr) start(*goal_.newcomer);
  for (int round = 0; round < rounds_most && !bad_; ++round) {
    draw_aims();
    if (round > 0) aims_.clear();
    operators_.open();
    if (!bad_) trouble(round == 0 ? draw(random_, 2s, 12s) : 1s);
    settle();
    if (bad_ || operators_.is_fulfilled()) break;
  }
  if (!bad_ && !operators_.is_fulfilled()) bad_ = {"progress", "what people want is not done"};
  workload_->stop();
  if (registers_) registers_->stop();
  if (!bad_) let_hints_go();
  refill();
  if (!bad_) come_back();
  if (!bad_) read_all();
  if (!bad_ && registers_) judge_registers();
  return bad_;
}

void Changes::judge_registers() {
  bad_ = registers_->use_all();
  if (!bad_) bad_ = registers_->judge();
  tally_["register calls judged"] = registers_->calls();
}

/// Chooses the node that joins and the node that leaves.
void Changes::choose() {
  const auto& nodes = cluster_.nodes();
  if (is_sloppy_) ++tally_["sloppy"];
  if (uses_interval_) ++tally_["interval"];
  if (writes_all_) ++tally_["R=1"];
  if (goal_.wish == Wish::join || goal_.wish == Wish::replace || goal_.wish == Wish::replace_dead) {
    goal_.newcomer = &cluster_.add_node();
  }
  const auto initial = nodes.size() - (goal_.newcomer == nullptr ? 0 : 1);
  if (goal_.wish != Wish::shuffle && goal_.wish != Wish::join) {
    goal_.leaver = nodes[static_cast<std::size_t>(random_.below(initial))].get();
  }
}

/// Writes about half of the keys, twice. Often one node is down at that time, so that it misses
/// some writes.
void Changes::write() {
  for (int turn = 0; turn < 2 && !bad_; ++turn) {
    const auto all = members();
    auto& away = *all[static_cast<std::size_t>(random_.below(all.size()))];
    if (random_.chance(writes_all_ ? 0.2 : 0.7)) crash(away);
    for (KeyIndex key = 0; key < history_.keys.size() && !bad_; ++key) {
      if (random_.chance(0.5)) continue;
      auto* node = some_member(true);
      issue(OperationKind::put, key, *node);
      run_for(draw(random_, 0ms, 20ms));
    }
    run_until([this] { return workload_->is_idle(); }, idle_bound);
    start(away);
    become_alike();
  }
  if (bad_ || !has_restores_) return;
  // Any member may be restored later, even a voter, but not the node that leaves.
  auto all = members();
  std::erase(all, goal_.leaver);
  forgetful_.node = all[static_cast<std::size_t>(random_.below(all.size()))];
  forgetful_.copy = forgetful_.node->copy();
}

void Changes::issue(OperationKind kind, KeyIndex key, SimNode& node) {
  Workload::Request request{.kind = kind, .key = key, .node = 0, .context_of = {}};
  const auto& nodes = cluster_.nodes();
  request.node = static_cast<std::size_t>(
      std::ranges::find(nodes, &node, [](const auto& one) { return one.get(); }) - nodes.begin());
  const auto last = last_.find(key);
  if (kind == OperationKind::put && last != last_.end()) request.context_of = last->second;
  (void)workload_->issue(request, [this, key, kind](OperationIndex index) {
    const bool is_done = history_.operations[index].outcome == Outcome::done;
    if (is_done && kind == OperationKind::put) last_[key] = index;
  });
}

void Changes::crash_some() {
  if (auto* node = some_member(true)) crash(*node);
}

void Changes::start_some(double chance) {
  for (const auto& node : cluster_.nodes()) {
    if (random_.chance(chance)) start(*node);
  }
}

void Changes::trouble(Duration time) {
  auto& world = cluster_.world();
  const bool has_crashes = random_.chance(0.7);
  const bool has_people = random_.chance(0.4);
  const Instant begin = world.now();
  while (world.now() < begin + time && !bad_) {
    // The change usually makes its steps in the first moments, so the test looks more often then.
    const bool is_early = world.now() < begin + early;
    if (has_crashes && random_.chance(is_early ? 0.05 : 0.15)) crash_some();
    if (forgetful_.copy && random_.chance(0.1)) make_forget();
    if (has_people && random_.chance(is_early ? 0.15 : 0.2)) operators_.interfere();
    const bool is_short = is_early || random_.chance(0.5);
    run_for(is_short ? draw(random_, 1ms, is_early ? 10ms : 100ms) : draw(random_, 100ms, 2s));
    start_some(is_early ? 0.05 : 0.4);
    // A new, empty node may start at the address of the dead one. The other nodes must not confuse
    // the two.
    if (goal_.is_dead && goal_.leaver->is_gone() && !goal_.leaver->is_up() && random_.chance(0.1)) {
      if (!goal_.leaver->start()) bad_ = {"progress", "a stranger does not start"};
    }
    start_removed();
  }
  aims_.clear();
  start_some(1);
}

/// Waits until the change has ended. Resumes it if it is paused.
void Changes::settle() {
  const Instant end = cluster_.world().now() + change_bound;
  while (!bad_) {
    become_alike();
    if (bad_) return;
    start_removed();
    const auto epoch = watch_.newest();
    operators_.take_out();
    if (epoch->changes().empty() && watch_.newest() == epoch) return;
    operators_.resume(*epoch);
    if (goal_.is_dead) operators_.declare_dead();
    // After a power loss, a copy must be compared with others before it is trusted. If an owner is
    // dead, too few others may be left for that. An operator then accepts that writes may be lost.
    for (auto* node : members()) {
      if (!goal_.is_dead || !node->is_ready() || !node->accept_doubts()) continue;
      history_.is_loss_accepted = true;
    }
    run_for(500ms);
    if (cluster_.world().now() > end && !bad_) bad_ = {"progress", "the change does not end"};
  }
}

/// A change must take effect in all of its partitions or in none.
void Changes::judge(std::uint64_t id) {
  const auto opening = watch_.find(id);
  if (opening == nullptr) return;
  const auto& epoch = *watch_.newest();
  const auto& handovers = opening->changes().front().handovers;
  const auto moved =
      static_cast<std::size_t>(std::ranges::count_if(handovers, [&epoch](const Handover& handover) {
        return std::ranges::equal(epoch.owners(handover.partition), handover.new_owners);
      }));
  if (moved == handovers.size()) {
    ++tally_["finished"];
    if (opening->is_resizing())
      ++tally_[epoch.replicas() > opening->replicas() ? "raised" : "lowered"];
  } else if (moved == 0) {
    ++tally_["aborted"];
    if (opening->is_resizing()) ++tally_["resizes aborted"];
    goal_.has_aborted = true;
  } else {
    bad_ = {"one change", std::to_string(moved) + " of its partitions have changed"};
  }
}

void Changes::let_hints_go() {
  run_until([this] { return workload_->is_idle(); }, idle_bound);
  if (!is_sloppy_ || bad_) return;
  become_alike();
  if (!run_until([this] { return cluster_.counted_hints() == 0; }, change_bound) && !bad_) {
    bad_ = {"hints drain", std::to_string(cluster_.counted_hints()) + " counted hints are left"};
    for (const auto& node : cluster_.nodes()) {
      if (!node->is_ready()) continue;
      for (std::uint16_t i = 0; i < node->shards(); ++i) {
        for (const auto& target : node->status(ShardIndex{i}).handoff.targets) {
          bad_->story += "; " + node->name() + " for " + short_name(target.target) + ": " +
                         std::to_string(target.hints) + ", " + target.why;
        }
      }
    }
  }
  history_.hints_gone_at = cluster_.world().now();
}

/// Sends requests to the node that was taken out of the cluster. Sometimes it cannot hear of that,
/// because its gossip port is blocked. If it was down at the time, it still takes itself for an
/// owner.
void Changes::come_back() {
  static constexpr const char* wishes[] = {"shuffled", "joined",        "left",
                                           "replaced", "replaced dead", "removed"};
  if (!goal_.has_aborted || goal_.is_dead) ++tally_[wishes[static_cast<std::size_t>(goal_.wish)]];
  for (const auto& node : cluster_.nodes()) {
    if (!node->is_ready()) continue;
    for (std::uint16_t i = 0; i < node->shards(); ++i) {
      tally_["streamed"] += node->status(ShardIndex{i}).streams.records;
    }
  }
  const bool is_out =
      goal_.leaver != nullptr && watch_.newest()->member(goal_.leaver_id) == nullptr;
  if (!is_out || goal_.leaver->is_gone() || random_.chance(0.3)) return;
  const bool is_deaf = random_.chance(0.5);
  if (goal_.leaver->is_up() && (is_deaf || random_.chance(0.5))) crash(*goal_.leaver);
  if (is_deaf) {
    cluster_.network().block_port(goal_.leaver->index(), goal_.leaver->config().doors.gossip.port);
  }
  goal_.is_dead = false;
  start(*goal_.leaver);
  if (is_deaf && run_until([this] { return goal_.leaver->is_ready(); }, 5s))
    ++tally_["came back deaf"];
  ++tally_["came back"];
  const auto before = history_.operations.size();
  for (int turn = 0; turn < 4 && !bad_; ++turn) {
    for (KeyIndex key = 0; key < history_.keys.size() && !bad_; key += 4) {
      issue(random_.chance(0.5) ? OperationKind::get : OperationKind::put, key, *goal_.leaver);
      run_for(draw(random_, 0ms, 50ms));
    }
    run_for(500ms);
  }
  run_until([this] { return workload_->is_idle(); }, idle_bound);
  for (auto index = before; index < history_.operations.size(); ++index) {
    const auto& operation = history_.operations[index];
    if (operation.outcome != Outcome::done || operation.node != goal_.leaver->index()) continue;
    ++tally_["passed on by one taken out"];
    // A node that has left may pass requests on to the owners until its shards have ended. One that
    // was removed as dead may take itself for an owner. The other nodes must not help it to reach a
    // quorum.
    const bool was_dead = goal_.wish == Wish::remove || goal_.wish == Wish::replace_dead;
    if (was_dead && operation.quorum >= cluster_.replicas() / 2 + 1) {
      bad_ = {"removed means removed", goal_.leaver->name() + " served a request"};
    }
  }
}

/// Waits until the node that had lost data has complete copies again.
void Changes::refill() {
  if (forgetful_.node == nullptr || forgetful_.node->begun_anew() == 0 || bad_) return;
  const auto is_full = [this] {
    return std::ranges::all_of(watch_.newest()->partitions_of(forgetful_.node->id()),
                               [this](PartitionId p) { return forgetful_.node->is_sure(p); });
  };
  if (!run_until([&] { return forgetful_.node->is_ready() && is_full(); }, change_bound) && !bad_) {
    bad_ = {"progress", forgetful_.node->name() + " is not filled again"};
  }
  ++tally_["filled again"];
}

/// Reads all keys with each node down in turn, and then with all nodes up.
void Changes::read_all() {
  const auto all = members();
  for (std::size_t away = 0; away <= all.size() && !bad_; ++away) {
    if (away < all.size()) crash(*all[away]);
    run_for(3s);
    for (KeyIndex key = 0; key < history_.keys.size() && !bad_; ++key) {
      const auto step = static_cast<std::size_t>(1 + random_.below(all.size() - 1));
      issue(OperationKind::get, key, *all[(away + step) % all.size()]);
      run_for(draw(random_, 0ms, 5ms));
    }
    run_until([this] { return workload_->is_idle(); }, idle_bound);
    if (away < all.size()) start(*all[away]);
    become_alike();
  }
  std::size_t reads = 0;
  for (const auto& operation : history_.operations) {
    const bool is_get = operation.kind == OperationKind::get;
    reads += is_get && operation.outcome == Outcome::done ? 1 : 0;
  }
  if (!bad_ && reads < last_.size()) bad_ = {"progress", "keys are not read"};
  if (!bad_) bad_ = check_history(history_);
}

/// Tells the oracles that a node has lost its data. From now on, each key may lack one copy.
void Changes::note_damage() {
  Damage damage{.when = cluster_.world().now(), .owned = {}, .keys = {}};
  for (KeyIndex key = 0; key < history_.keys.size(); ++key) damage.owned.insert(key);
  damage.keys = damage.owned;
  history_.damages.push_back(std::move(damage));
}

/// Crashes the node that leaves, and never brings its data back.
void Changes::lose_for_good() {
  crash(*goal_.leaver);
  goal_.is_dead = true;
  note_damage();
  if (random_.chance(0.5)) {
    // The next start at this address is a new node without data.
    tell(goal_.leaver->name() + " is wiped");
    ++tally_["wiped"];
    goal_.leaver->wipe();
  }
}

/// Starts the dead node by mistake while a change is removing it. If no change removes it any more,
/// this crashes the node again.
void Changes::start_removed() {
  if (!goal_.is_dead || goal_.leaver->is_gone() || watch_.newest() == nullptr) return;
  const bool is_removed = transition::is_removed(*watch_.newest(), goal_.leaver_id);
  if (is_removed && !goal_.leaver->is_up() && random_.chance(0.1)) {
    ++tally_["started though removed"];
    if (!goal_.leaver->start()) bad_ = {"progress", "a removed node does not start"};
  } else if (!is_removed && goal_.leaver->is_up()) {
    crash(*goal_.leaver);
    note_damage();
  }
}

/// Takes data away from a node. The node may get its old data directory back. It must then notice
/// that other nodes remember more of it. Or it gets an empty directory and begins anew. The other
/// nodes may not remember the last two seconds of a run. So the first call only restarts the node,
/// and the others hear of that.
void Changes::make_forget() {
  const auto all = members();
  const bool are_all_up =
      std::ranges::all_of(all, [](const SimNode* node) { return node->is_ready(); });
  if (!are_all_up) return;
  if (!std::exchange(forgetful_.is_copy_old, true)) {
    crash(*forgetful_.node);
    start(*forgetful_.node);
    return;
  }
  crash(*forgetful_.node);
  note_damage();
  const auto copy = *std::exchange(forgetful_.copy, std::nullopt);
  const bool is_voter = std::ranges::count(watch_.newest()->voters(), forgetful_.node->id()) != 0;
  if (is_voter) ++tally_["voters that forget"];
  if (random_.chance(0.5)) {
    tell(forgetful_.node->name() + " gets its old data directory");
    forgetful_.node->restore(copy);
    forgetful_.is_put_back = true;
    ++tally_["restored"];
  } else {
    tell(forgetful_.node->name() + " loses its data directory, and begins anew");
    ++tally_["wiped and begun anew"];
    if (!forgetful_.node->begin_anew(forgetful_.node->id()))
      bad_ = {"progress", "it does not begin anew"};
  }
}

void Changes::start(SimNode& node) {
  if (node.is_up() || (goal_.is_dead && &node == goal_.leaver)) return;
  if (!node.start()) bad_ = {"progress", node.name() + " does not start"};
}

void Changes::crash(SimNode& node) {
  if (!node.is_up()) return;
  ++tally_["crashes"];
  const auto how = random_.chance(0.5) ? Crash::power : Crash::process;
  // The oracles must know of the power loss, because it may take writes to interval buckets.
  if (how == Crash::power) {
    history_.power_losses.push_back({.when = cluster_.world().now(), .node = node.index()});
  }
  node.crash(how);
  watch_.forget(node);
}

/// Lets virtual time pass. run_until() looks at every node after each event.
void Changes::run_for(Duration time) {
  (void)run_until([] { return false; }, time);
}

bool Changes::run_until(const std::function<bool()>& done, Duration at_most) {
  const bool is_done = cluster_.world().run_until(
      [&] {
        if (auto* node = watch_.look()) on_new_epoch(*node);
        const Instant now = cluster_.world().now();
        if (now >= looked_ + close_look) {
          looked_ = now;
          look_closely();
          look_at_banned();
        }
        if (!bad_) bad_ = watch_.bad();
        return bad_.has_value() || done();
      },
      at_most);
  return is_done && !bad_;
}

/// Called when a node shows an epoch that no node has shown before. `node` is this first node.
void Changes::on_new_epoch(SimNode& node) {
  const auto& epoch = *watch_.newest();
  const auto before = watch_.find(epoch.number().number - 1);
  if (before == nullptr) return;
  const auto stage_in = [](const Epoch& one) {
    return one.changes().empty() ? Stage::stable : one.changes().front().stage;
  };
  const bool is_paused = !epoch.changes().empty() && epoch.changes().front().is_paused;
  const bool was_paused = !before->changes().empty() && before->changes().front().is_paused;
  if (is_paused && !was_paused) ++tally_["pauses"];
  if (was_paused && !is_paused) ++tally_["resumes"];
  const auto entered = stage_in(epoch);
  if (entered == stage_in(*before)) return;
  if (cluster_.story().is_heard()) tell(std::string("the stage is ") + name_of(entered));
  if (entered == Stage::stable) judge(before->changes().front().id);
  const auto aim = std::ranges::find_if(aims_, [entered](const Aim& one) {
    return !one.is_before && !one.is_abort && one.entered == entered;
  });
  if (aim == aims_.end()) return;
  aims_.erase(aim);
  ++tally_[std::string("crashes after ") + name_of(entered)];
  auto* other = random_.chance(0.6) ? nullptr : some_member(true);
  crash(other == nullptr ? node : *other);
}

/// Checks the copies. If the nodes could decide the next stage now, this may crash a node or abort
/// the change.
void Changes::look_closely() {
  watch_.look_at_copies();
  if (aims_.empty() || watch_.newest() == nullptr || watch_.newest()->changes().empty()) return;
  const Change& change = watch_.newest()->changes().front();
  const auto next = change.stage == Stage::open ? Stage::cut_over : Stage::stable;
  const auto aim = std::ranges::find_if(
      aims_, [next](const Aim& one) { return one.is_before && one.entered == next; });
  if (aim == aims_.end() || change.is_paused || !watch_.is_ready(change)) return;
  const bool is_abort = aim->is_abort;
  // The abort usually comes a few looks later. The node that drives the change may then be about to
  // propose the next stage.
  if (is_abort && !random_.chance(0.05)) return;
  aims_.erase(aim);
  if (is_abort) return operators_.abort_now();
  auto* node = some_member(true);
  if (node == nullptr) return;
  ++tally_[std::string("crashes before ") + name_of(next)];
  crash(*node);
}

/// Returns whether a node must not serve: it has an old data directory, or a change under way
/// removes it as dead.
bool Changes::must_not_serve(const SimNode& node) const {
  if (&node == forgetful_.node) return forgetful_.is_put_back && node.begun_anew() == 0;
  return goal_.is_dead && &node == goal_.leaver && watch_.newest() != nullptr &&
         transition::is_removed(*watch_.newest(), goal_.leaver_id);
}

/// Reports a violation if a node serves for too long, although another node knows that it must not.
void Changes::look_at_banned() {
  const bool answers = forgetful_.node != nullptr && forgetful_.node->answers_though_restored();
  if (answers && banned_.answers) {
    bad_ = {"who knows that it was restored drops all requests",
            forgetful_.node->name() + " does not"};
  }
  banned_.answers = answers;
  const SimNode* one = forgetful_.node == nullptr ? goal_.leaver : forgetful_.node;
  if (one == nullptr || !must_not_serve(*one) || !one->is_ready()) {
    banned_.serving_since.reset();
    return;
  }
  const Instant now = cluster_.world().now();
  const auto knows = [this, one](const SimNode* node) {
    return node != one && node->is_ready() &&
           (one == forgetful_.node ||
            transition::is_removed(*node->view()->epoch, goal_.leaver_id));
  };
  if (!banned_.serving_since || std::ranges::none_of(members(), knows)) banned_.serving_since = now;
  if (now < *banned_.serving_since + serves_most) return;
  bad_ = {"who was restored or removed does not serve", one->name() + " does"};
}

void Changes::draw_aims() {
  aims_.clear();
  for (const auto entered : {Stage::open, Stage::cut_over, Stage::aborting, Stage::stable}) {
    if (random_.chance(0.35)) aims_.push_back({.entered = entered});
    // Only these two stages wait for conditions, so only for them is there a moment just before the
    // decision.
    const bool is_waited_for = entered == Stage::cut_over || entered == Stage::stable;
    if (is_waited_for && random_.chance(0.35)) {
      aims_.push_back({.entered = entered, .is_before = true});
    }
  }
  if (random_.chance(0.3)) {
    aims_.push_back({.entered = Stage::cut_over, .is_before = true, .is_abort = true});
  }
}

/// Returns the members of the newest epoch, without a node that has died for good.
std::vector<SimNode*> Changes::members() const {
  std::vector<SimNode*> out;
  for (const auto& node : const_cast<Cluster&>(cluster_).nodes()) {
    const bool is_gone = goal_.is_dead && node.get() == goal_.leaver;
    const bool is_in = watch_.newest() == nullptr ? node.get() != goal_.newcomer
                                                  : watch_.newest()->member(node->id()) != nullptr;
    if (is_in && !is_gone) out.push_back(node.get());
  }
  return out;
}

/// Returns a random member, or null if there is none. If `is_up` is set, the member must be
/// running.
SimNode* Changes::some_member(bool is_up) {
  auto all = members();
  if (is_up) std::erase_if(all, [](const SimNode* node) { return !node->is_up(); });
  if (all.empty()) return nullptr;
  return all[static_cast<std::size_t>(random_.below(all.size()))];
}

void Changes::become_alike() {
  if (bad_) return;
  const bool is_done = run_until(
      [this] { return watch_.newest() != nullptr && watch_.are_alike(members()); }, alike_bound);
  if (!is_done && !bad_) bad_ = {"progress", "the nodes are not at one epoch"};
}

}  // namespace coterie::sim
