#include "tests/sim/simulation.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "tests/sim/faults/key_rotations.h"
#include "tests/sim/register_clients.h"
#include "tests/sim/workload.h"

namespace coterie::sim {
namespace {

/// After the last fault, all nodes have this long to serve again and to see each other alive.
constexpr Duration whole_bound = 90s;
/// After this time, all deadlines have passed and all late frames have arrived.
constexpr Duration quiet_time = 10s;
/// Fallbacks have this long to hand over their records. The replay may pause several times
/// meanwhile.
constexpr Duration hints_bound = 40s;
/// Within this time, at least one new pass of anti-entropy begins.
constexpr Duration refill_bound = 40s;
/// Within this time, at least three passes of anti-entropy begin. The first may fail because of the
/// last faults. The second collects what each owner holds, and the third sends it to all owners.
constexpr Duration alone_bound = 120s;
constexpr Duration alone_look = 5s;
constexpr Duration scrub_bound = 100s;
/// Once all copies are equal, the nodes have this long to purge all deleted records.
constexpr Duration purged_bound = 10s;
/// After all faults have ended, each operation must succeed within this time, with all its tries.
constexpr Duration healed_bound = 30s;

/// If clients are calm, they wait up to this long between two operations.
constexpr Duration calm_think = 250ms;

class Simulation {
 public:
  explicit Simulation(const RunOptions& options)
      : options_(options),
        random_(options.seed ^ 0x73696d),
        switches_(options.seed ^ 0x73776974),
        cluster_(options.seed, draw_cluster()) {
    cluster_.story().listen(options.line);
    if (options.tells_events) {
      cluster_.world().trace(
          [this](Instant, NodeIndex node, std::string_view what, BytesView detail) {
            cluster_.story().tell("event " + std::to_string(node.value),
                                  std::string(what) + " " + std::to_string(detail.size()));
          });
    }
    // Older versions do not know linearizable buckets, so they cannot be in such a cluster.
    if (has_registers(options)) options_.strikes.without.insert(FaultKind::older_version);
    nemesis_ = std::make_unique<Nemesis>(cluster_, history_, options_.strikes);
    workload_ = std::make_unique<Workload>(cluster_, history_, draw_workload());
    if (has_registers(options)) {
      registers_ = std::make_unique<RegisterClients>(cluster_, Random(options.seed ^ 0x72656773));
    }
  }

  RunReport run() {
    auto violation = play();
    if (!violation) violation = check_history(history_);
    if (!violation && registers_ && !may_registers_lose()) violation = registers_->judge();
    return report(std::move(violation));
  }

  /// The seeds with which planted bugs are found have no linearizable bucket, so that their runs
  /// stay as they are.
  [[nodiscard]] static bool has_registers(const RunOptions& options) {
    return options.has_registers || (options.seed > 600 && options.seed % 3 == 0);
  }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster() {
    Cluster::Settings settings;
    settings.nodes = random_.chance(0.6) ? 3 : static_cast<std::size_t>(3 + random_.below(7));
    if (options_.nodes != 0) settings.nodes = options_.nodes;
    settings.replicas = static_cast<std::uint32_t>(std::min<std::size_t>(3, settings.nodes));
    settings.shards =
        random_.chance(0.5) ? std::vector<std::uint16_t>{1} : std::vector<std::uint16_t>{2, 1, 3};
    // Half of the runs have no anti-entropy, and a quarter have no hints. So one mechanism cannot
    // hide a fault of the other. In half of the runs with anti-entropy, nothing is read until the
    // copies are equal.
    settings.anti_entropy.enabled = random_.chance(0.5);
    if (switches_.chance(0.25)) settings.hints.hints = 0;
    const bool may_heal_alone = switches_.chance(0.5);
    heals_alone_ = settings.anti_entropy.enabled && may_heal_alone;
    settings.anti_entropy.interval_s = static_cast<std::uint32_t>(1 + random_.below(30));
    settings.anti_entropy.pause_ms = static_cast<std::uint32_t>(random_.below(1000));
    // In some runs, nodes scrub their records all the time while there are faults.
    if (options_.seed % 4 == 1) settings.scrub = {.interval_s = 2, .bytes_a_second = 100'000};
    settings.has_cold_reads = options_.seed % 3 == 0;
    settings.has_runs = options_.has_runs;
    settings.vary_values(options_.seed);
    auto& store = settings.store;
    store.segment_bytes = std::size_t{16384} << random_.below(5);
    store.batch_writes = static_cast<std::size_t>(1 + random_.below(100));
    settings.draw_checkpoints(random_);
    settings.sloppy = random_.chance(0.3);
    settings.has_registers = has_registers(options_);
    settings.encrypts_gossip = options_.encrypts_gossip || encrypts_gossip(options_.seed);
    const auto more = static_cast<std::size_t>(random_.below(3));
    const auto age = draw(random_, 1s, 8s);
    if (settings.sloppy) {
      // A sloppy bucket needs nodes that do not own a key and can stand in for its owners.
      if (options_.nodes == 0) settings.nodes = std::max<std::size_t>(settings.nodes, 4 + more);
      settings.hints.age = std::chrono::ceil<std::chrono::milliseconds>(age);
    }
    return settings;
  }

  [[nodiscard]] Workload::Settings draw_workload() {
    Workload::Settings settings;
    settings.sessions = static_cast<std::size_t>(1 + random_.below(8));
    settings.keys = static_cast<std::size_t>(2 + random_.below(30));
    settings.think_most = draw(random_, 5ms, 200ms);
    if (options_.is_calm && options_.seed % 3 != 0) settings.think_most = calm_think;
    settings.put = 0.2 + 0.5 * random_.unit();
    settings.remove = 0.15 * random_.unit();
    settings.blind = 0.4 * random_.unit();
    settings.doubled = random_.chance(0.3) ? 0.5 : 0.05;
    settings.scan = random_.chance(0.7) ? 0.25 * random_.unit() : 0;
    settings.expiring = random_.chance(0.4) ? 0.3 * random_.unit() : 0;
    settings.sort_keys = random_.chance(0.5) ? static_cast<std::size_t>(2 + random_.below(6)) : 1;
    settings.value_bytes_most = random_.chance(0.1) ? 20000 : 300;
    if (switches_.chance(0.5)) {
      // Some clients have such short deadlines that they try again before a slow disk has answered.
      settings.deadline_least = 60ms;
      settings.deadline_most = 600ms;
      settings.tries_most = 5;
    }
    return settings;
  }

  [[nodiscard]] std::optional<Violation> play() {
    auto& world = cluster_.world();
    for (const auto& node : cluster_.nodes()) {
      if (const auto started = node->start(); !started) {
        return Violation{"progress", node->name() + ": " + started.error().message};
      }
    }
    // In some runs, the faults already begin while the cluster is created.
    const bool is_born_in_peace = random_.chance(0.8);
    if (is_born_in_peace && !world.run_until([this] { return cluster_.is_whole(); }, whole_bound)) {
      return Violation{"progress", "the cluster was not born"};
    }
    nemesis_->start();
    workload_->start();
    if (registers_) registers_->start();
    rotations_.start();
    world.run_for(options_.faults_time.value_or(draw(random_, 15s, 45s)));
    workload_->stop();
    if (registers_) registers_->stop();
    rotations_.stop();
    nemesis_->heal();
    healed_at_ = world.now();
    if (!world.run_until([this] { return cluster_.is_whole() && is_idle(); }, whole_bound)) {
      return Violation{"progress", "healed, but not whole again: " + what_is_missing()};
    }
    world.run_for(quiet_time);
    if (!workload_->unanswered().empty()) {
      const auto index = workload_->unanswered().front();
      return Violation{"answered by the deadline",
                       "#" + std::to_string(index) + " got no answer from a healthy node"};
    }
    if (auto bad = after_healing()) return bad;
    if (auto bad = rotations_.judge()) return bad;
    if (registers_ && may_registers_lose()) registers_->clear_all();
    return registers_ ? registers_->use_all() : std::nullopt;
  }

  [[nodiscard]] bool is_idle() const {
    return workload_->is_idle() && (!registers_ || registers_->is_idle());
  }

  /// A quorum has two of three owners, so a change may be lost if one of them silently forgets it.
  [[nodiscard]] bool may_registers_lose() const {
    const auto is_silent = [](const Damage& damage) { return damage.is_silent; };
    return history_.is_loss_accepted || std::ranges::any_of(history_.damages, is_silent);
  }

  [[nodiscard]] std::optional<Violation> after_healing() {
    if (auto bad = check_sure(cluster_, history_)) return bad;
    if (auto bad = end_doubts()) return bad;
    if (auto bad = wait_for_hints()) return bad;
    // During a purge, a read may bring a deleted record back to some owners until the next purge.
    // That is harmless, but the copies would differ.
    pause_purges(true);
    // Half of the runs with damaged records let a scrub repair them. In the other half, reads must
    // do it. Those reads would not reach the pages of registers, so these need a scrub, unless
    // the nodes scrub all the time.
    // In a table of runs, the damage may also lie in an entry that a newer one hides.
    const bool needs_scrub =
        options_.seed % 2 == 0 || ((registers_ || options_.has_runs) && options_.seed % 4 != 1);
    if (!history_.damages.empty() && needs_scrub) {
      if (auto bad = scrub()) return bad;
    }
    // Comparisons do not find damage that the hash trees do not show. So this step is left out if a
    // run has such damage.
    if (heals_alone_ && history_.wrong_trees.empty()) {
      if (auto bad = converge_alone()) return bad;
    }
    // These reads find and repair damaged records. For that, the other owners must be enough to
    // answer, so the reads use the bucket's R instead of asking all owners. That is enough once
    // fallbacks have handed over their records.
    const bool is_damaged = !history_.damages.empty();
    const bool asks_all = is_damaged || cluster_.is_sloppy();
    for (std::size_t turn = 0; asks_all && turn < cluster_.nodes().size(); ++turn) {
      if (auto bad = all_keys(OperationKind::get, Asked::buckets, turn)) return bad;
    }
    // Waits until incomplete copies are complete again. Until then, they take no part in the reads
    // and comparisons below.
    if (is_damaged) cluster_.world().run_for(refill_bound);
    if (auto bad = all_keys(OperationKind::get)) return bad;
    cluster_.world().run_for(quiet_time);
    if (auto bad = check_copies(cluster_, history_)) return bad;
    if (auto bad = check_nothing_left()) return bad;
    if (auto bad = all_keys(OperationKind::put)) return bad;
    if (auto bad = all_keys(OperationKind::get)) return bad;
    if (auto bad = all_scans()) return bad;
    // Wrong clocks have led to wrong timestamps. Later writes must win against them all the same.
    if (auto bad = all_keys(OperationKind::put, Asked::blindly)) return bad;
    if (auto bad = all_keys(OperationKind::get)) return bad;
    cluster_.world().run_for(quiet_time);
    if (auto bad = check_copies(cluster_, history_)) return bad;
    pause_purges(false);
    cluster_.world().run_for(purged_bound);
    if (auto bad = check_copies(cluster_, history_)) return bad;
    return check_purged(cluster_, history_, purged_bound);
  }

  /// After a power loss, nodes must compare their copies by themselves. If an owner is gone for
  /// good, that may be impossible. An operator then accepts the copies as they are.
  [[nodiscard]] std::optional<Violation> end_doubts() {
    if (history_.wiped_at) {
      for (const auto& node : cluster_.nodes()) {
        if (!node->is_gone() && node->accept_doubts()) history_.is_loss_accepted = true;
      }
    }
    std::optional<Violation> bad;
    (void)cluster_.world().run_until(
        [this, &bad] {
          bad = check_doubts_ended(cluster_);
          return !bad;
        },
        refill_bound);
    return bad;
  }

  /// Waits until all copies are equal and complete, without any reads. Hints and anti-entropy must
  /// achieve that alone.
  [[nodiscard]] std::optional<Violation> converge_alone() {
    const Instant end = cluster_.world().now() + alone_bound;
    for (;;) {
      auto bad = check_copies(cluster_, history_);
      if (!bad) bad = check_refilled(cluster_);
      if (!bad || cluster_.world().now() >= end) return bad;
      cluster_.world().run_for(alone_look);
    }
  }

  /// Scrubs all nodes before anything is read. The scrub must find all records that went bad on the
  /// disk, and get them from other owners.
  [[nodiscard]] std::optional<Violation> scrub() {
    for (const auto& node : cluster_.nodes()) {
      if (!node->is_gone()) node->start_scrubs();
    }
    const bool is_done = cluster_.world().run_until(
        [this] {
          return std::ranges::all_of(cluster_.nodes(), [](const auto& node) {
            return node->is_gone() || node->is_scrubbed();
          });
        },
        scrub_bound);
    if (!is_done) return Violation{"progress", "the healed cluster does not finish its scrub"};
    history_.wrong_trees.clear();
    return check_disks(cluster_);
  }

  /// Waits until fallbacks have handed over their records. Hints for a node that is gone for good
  /// do not matter.
  [[nodiscard]] std::optional<Violation> wait_for_hints() {
    const bool are_gone =
        cluster_.world().run_until([this] { return cluster_.counted_hints() == 0; }, hints_bound);
    if (are_gone) {
      history_.hints_gone_at = cluster_.world().now();
      return std::nullopt;
    }
    if (history_.wiped_at) return std::nullopt;
    return Violation{"progress", "healed, but fallbacks still keep hints: " + what_is_kept()};
  }

  [[nodiscard]] std::string what_is_kept() {
    std::string out;
    for (const auto& node : cluster_.nodes()) {
      for (std::uint16_t i = 0; node->is_ready() && i < node->shards(); ++i) {
        for (const auto& target : node->status(ShardIndex{i}).handoff.targets) {
          if (target.kind != transfer::HintKind::record) continue;
          const auto* other = cluster_.find(target.target);
          out += node->name() + " " + std::to_string(target.hints) + " for " +
                 (other == nullptr ? "?" : other->name()) + " (" + target.why + "); ";
        }
      }
    }
    return out;
  }

  void pause_purges(bool is_paused) {
    for (const auto& node : cluster_.nodes()) {
      if (!node->is_gone()) node->pause_purges(is_paused);
    }
  }

  enum class Asked : std::uint8_t {
    buckets,  // the R or W of the bucket
    all,      // as many as there are owners whose copies count towards quorums
    blindly,  // the R or W of the bucket, and no context; only for lww keys
  };
  /// Does one operation on each key. Puts send the context of the last get, except with
  /// Asked::blindly.
  [[nodiscard]] std::optional<Violation> all_keys(OperationKind kind, Asked asked = Asked::all,
                                                  std::size_t turn = 0) {
    for (KeyIndex key = 0; key < history_.keys.size(); ++key) {
      if (asked == Asked::blindly && history_.keys[key].resolver != Resolver::lww) continue;
      const Instant end = cluster_.world().now() + healed_bound;
      for (std::size_t attempt = 0;; ++attempt) {
        // The number may change with each attempt, because nodes may notice only now that a copy is
        // outdated.
        const auto quorum = asked == Asked::all ? owners_that_count(key) : 0;
        Workload::Request request{.kind = kind,
                                  .key = key,
                                  .client = attempt % cluster_.clients().size(),
                                  .node = healthy_node(key + turn + attempt),
                                  .quorum = quorum,
                                  .context_of = {}};
        if (kind == OperationKind::put && asked == Asked::all) request.context_of = last_get(key);
        const auto index = ask(request);
        const auto& operation = history_.operations[index];
        if (operation.outcome == Outcome::done) break;
        if (cluster_.world().now() < end) continue;
        return Violation{"progress", "the healed cluster does not do #" + std::to_string(index) +
                                         ": " + operation.error};
      }
    }
    return std::nullopt;
  }

  /// Scans each partition key, page by page. Then it scans the whole bucket in the same partition.
  [[nodiscard]] std::optional<Violation> all_scans() {
    std::set<std::pair<BucketId, std::string>> done;
    for (KeyIndex key = 0; key < history_.keys.size(); ++key) {
      const auto& names = history_.keys[key];
      if (!done.emplace(names.bucket, names.partition_key).second) continue;
      for (const bool is_whole : {false, true}) {
        Workload::Request request{.kind = OperationKind::scan,
                                  .key = key,
                                  .node = healthy_node(key),
                                  .quorum = owners_that_count(key),
                                  .context_of = {},
                                  .range = {.is_whole = is_whole, .limit_records = 3}};
        for (std::optional<Workload::Request> page = request; page;) {
          auto index = ask(*page);
          if (history_.operations[index].outcome != Outcome::done) {
            // The number of copies that count may have changed, because nodes may notice during the
            // scan that a copy is outdated.
            page->quorum = owners_that_count(key);
            index = ask(*page);
          }
          if (history_.operations[index].outcome != Outcome::done) {
            return Violation{"progress", "the healed cluster does not scan " + name(names) + ": " +
                                             history_.operations[index].error};
          }
          page = workload_->next_page(index, *page);
        }
      }
    }
    return std::nullopt;
  }

  /// Returns the index of a node that is not gone for good.
  [[nodiscard]] std::size_t healthy_node(std::size_t number) {
    std::vector<std::size_t> nodes;
    for (std::size_t i = 0; i < cluster_.nodes().size(); ++i) {
      if (!cluster_.nodes()[i]->is_gone()) nodes.push_back(i);
    }
    return nodes[number % nodes.size()];
  }

  [[nodiscard]] std::uint32_t owners_that_count(KeyIndex key) {
    const auto& epoch = *cluster_.epoch();
    const auto& names = history_.keys[key];
    const auto partition = epoch.partition(epoch.token(names.bucket, names.partition_key));
    return static_cast<std::uint32_t>(cluster_.sure_owners(partition).size());
  }

  OperationIndex ask(const Workload::Request& request) {
    bool is_answered = false;
    const auto index =
        workload_->issue(request, [&is_answered](OperationIndex) { is_answered = true; });
    cluster_.world().run_until([&is_answered] { return is_answered; }, healed_bound);
    return index;
  }

  [[nodiscard]] std::optional<OperationIndex> last_get(KeyIndex key) const {
    const auto& operations = history_.keys[key].operations;
    const auto found = std::find_if(operations.rbegin(), operations.rend(), [this](auto index) {
      const auto& operation = history_.operations[index];
      return operation.kind == OperationKind::get && operation.outcome == Outcome::done;
    });
    return found == operations.rend() ? std::nullopt : std::optional(*found);
  }

  /// Checks that no node still keeps a request, or an answer that waits for its log.
  [[nodiscard]] std::optional<Violation> check_nothing_left() const {
    auto& nodes = const_cast<Cluster&>(cluster_).nodes();
    for (const auto& node : nodes) {
      if (node->is_gone()) continue;
      for (std::uint16_t shard = 0; shard < node->shards(); ++shard) {
        const auto status = node->status(ShardIndex{shard});
        if (status.operations == 0 && status.waiting_for_log == 0) continue;
        return Violation{"nothing is left over",
                         node->name() + " keeps " + std::to_string(status.operations) +
                             " operations, and " + std::to_string(status.waiting_for_log) +
                             " answers wait for the log"};
      }
    }
    return std::nullopt;
  }

  [[nodiscard]] std::string what_is_missing() {
    std::string out;
    for (const auto& node : cluster_.nodes()) {
      out += node->name() + (node->is_ready() ? " is ready" : " is not ready") + "; ";
      const auto view = node->view();
      if (view == nullptr) continue;
      for (const auto& peer : view->peers) {
        if (peer.liveness != wire::Liveness::alive) {
          auto* other = cluster_.find(peer.node);
          out += node->name() + " does not see " + (other == nullptr ? "?" : other->name()) + "; ";
        }
      }
    }
    return out + (is_idle() ? "" : "requests are unanswered");
  }

  [[nodiscard]] RunReport report(std::optional<Violation> violation) {
    RunReport out{.seed = options_.seed,
                  .hash = cluster_.world().hash(),
                  .events = cluster_.world().events_run(),
                  .time = cluster_.world().now().time_since_epoch(),
                  .nodes = cluster_.nodes().size(),
                  .faults = {},
                  .strikes = nemesis_->strikes(),
                  .violation = std::move(violation)};
    if (registers_) out.register_calls = registers_->calls() + registers_->transactions();
    Instant last_begin;
    for (const auto& operation : history_.operations) {
      if (operation.scan) continue;
      const bool is_used = operation.outcome == Outcome::done && operation.begin < healed_at_;
      if (is_used) last_begin = std::max(last_begin, operation.begin);
      if (operation.kind == OperationKind::scan) {
        ++out.scans;
      } else {
        ++(operation.kind == OperationKind::get ? out.gets : out.writes);
      }
      if (operation.outcome == Outcome::done) ++out.acknowledged;
      if (operation.outcome == Outcome::refused) ++out.refused;
      if (operation.outcome == Outcome::unknown) ++out.unknown;
    }
    for (const auto& strike : out.strikes) {
      auto& faults = out.faults[strike.kind];
      ++faults.count;
      if (strike.when < last_begin) ++faults.followed;
    }
    return out;
  }

  RunOptions options_;
  Random random_;
  // Chooses which mechanisms are active. It is separate from `random_`, so that a new choice here
  // does not change the rest of a run.
  Random switches_;
  bool heals_alone_ = false;
  Cluster cluster_;
  KeyRotations rotations_{cluster_, Random(options_.seed ^ 0x6b657973)};
  History history_;
  Instant healed_at_ = Instant::max();
  std::unique_ptr<Nemesis> nemesis_;
  std::unique_ptr<Workload> workload_;
  std::unique_ptr<RegisterClients> registers_;  // null without a linearizable bucket
};

}  // namespace

RunReport run_simulation(const RunOptions& options) {
  return Simulation(options).run();
}

}  // namespace coterie::sim
