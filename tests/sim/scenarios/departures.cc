// Simulates owners that miss writes because two nodes cannot hear each other. Then the owners
// change. The nodes that leave take with them the hints and marks about the missed writes. Soon
// after, all owners of each key must still hold the same record. There are no reads, and
// anti-entropy would compare the copies only much later.

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/plan/plan.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/workload.h"

namespace coterie::sim::departures_scenario {
namespace {

constexpr Duration whole_bound = 60s;
constexpr Duration change_bound = 120s;
/// By then, the nodes have finished the comparisons that follow a start.
constexpr Duration settled = 15s;
/// After the last write, the end of the change and the last fault, the owners have this long to
/// become equal.
constexpr Duration alike_bound = 30s;
constexpr Duration look_again = 200ms;

class Departures {
 public:
  explicit Departures(std::uint64_t seed)
      : random_(seed ^ 0x64657061), cluster_(seed, draw_cluster()) {
    Workload::Settings settings;
    settings.keys = static_cast<std::size_t>(20 + random_.below(100));
    settings.uses_interval = false;
    workload_ = std::make_unique<Workload>(cluster_, history_, settings);
  }

  void listen(const Story::Line& line) { cluster_.story().listen(line); }

  [[nodiscard]] std::optional<Violation> run() {
    auto& world = cluster_.world();
    for (const auto& node : cluster_.nodes()) {
      if (!node->start()) return Violation{"progress", node->name() + " does not start"};
    }
    if (!world.run_until([this] { return cluster_.is_whole(); }, whole_bound)) {
      return Violation{"progress", "the cluster is not whole"};
    }
    world.run_for(settled);
    separate();
    write(20 + random_.below(150));
    const bool heals_first = random_.chance(0.3);
    if (heals_first) world.reset_links();
    if (auto bad = change()) return bad;
    write(random_.below(60));
    if (!heals_first) world.run_for(draw(random_, 0ms, 5s));
    world.reset_links();
    if (!world.run_until([this] { return is_over(); }, change_bound)) {
      return Violation{"progress", "the change does not end"};
    }
    for (Duration left = alike_bound; left > 0s; left -= look_again) {
      world.run_for(look_again);
      if (!differing()) return std::nullopt;
    }
    return Violation{"owners hold the same soon", *differing()};
  }

  [[nodiscard]] std::uint64_t missed() const { return missed_; }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster() {
    Cluster::Settings settings;
    settings.nodes = static_cast<std::size_t>(4 + random_.below(3));
    settings.shards =
        random_.chance(0.5) ? std::vector<std::uint16_t>{1} : std::vector<std::uint16_t>{2, 1, 3};
    settings.sloppy = random_.chance(0.25);
    settings.anti_entropy.interval_s = 3600;
    // In some runs there is little room for hints. Nodes then mark partitions for repair instead.
    if (random_.chance(0.3)) settings.hints.hints = random_.below(20);
    return settings;
  }

  /// Cuts the link between two nodes. All other nodes still hear both.
  void separate() {
    const auto& nodes = cluster_.nodes();
    one_ = static_cast<std::size_t>(random_.below(nodes.size()));
    other_ = (one_ + 1 + static_cast<std::size_t>(random_.below(nodes.size() - 1))) % nodes.size();
    const auto one = nodes[one_]->index();
    const auto other = nodes[other_]->index();
    cluster_.story().tell("people", nodes[one_]->name() + " and " + nodes[other_]->name() +
                                        " cannot hear each other");
    cluster_.world().link(one, other).is_blocked = true;
    cluster_.world().link(other, one).is_blocked = true;
  }

  void write(std::uint64_t writes) {
    auto& world = cluster_.world();
    for (std::uint64_t i = 0; i < writes; ++i) {
      const auto key = static_cast<KeyIndex>(random_.below(history_.keys.size()));
      Workload::Request request{.kind = OperationKind::put,
                                .key = key,
                                .node = random_.chance(0.5) ? one_ : other_,
                                .context_of = {}};
      const auto last = last_.find(key);
      if (last != last_.end()) request.context_of = last->second;
      (void)workload_->issue(request, [this, key](OperationIndex index) {
        if (history_.operations[index].outcome == Outcome::done) last_[key] = index;
      });
      world.run_for(draw(random_, 0ms, 40ms));
    }
    if (random_.chance(0.7)) world.run_until([this] { return workload_->is_idle(); }, whole_bound);
  }

  /// Takes a node out of the cluster. Often it is one of the two that cannot hear each other.
  [[nodiscard]] std::optional<Violation> change() {
    const auto& nodes = cluster_.nodes();
    const auto leaver =
        random_.chance(0.7) ? one_ : static_cast<std::size_t>(random_.below(nodes.size()));
    leaver_ = nodes[leaver]->id();
    const auto& asked = *nodes[(leaver + 1) % nodes.size()];
    const plan::StagedChange staged = plan::Leave{.node = leaver_};
    auto planned = plan::make_plan(*asked.view()->epoch, std::span(&staged, 1), {});
    if (!planned) return Violation{"plan", planned.error().message};
    missed_ += hints();
    cluster_.story().tell("people", nodes[leaver]->name() + " leaves");
    nodes[(leaver + 1) % nodes.size()]->propose(
        std::make_shared<const Epoch>(std::move(planned->next)), [](const Result<void>&) {});
    return std::nullopt;
  }

  /// Returns whether all remaining nodes know that the change has ended, and no client waits for an
  /// answer.
  [[nodiscard]] bool is_over() const {
    return workload_->is_idle() && std::ranges::all_of(members(), [this](const SimNode* node) {
             const auto& epoch = *node->view()->epoch;
             return epoch.member(leaver_) == nullptr && epoch.changes().empty();
           });
  }

  [[nodiscard]] std::vector<SimNode*> members() const {
    std::vector<SimNode*> out;
    for (const auto& node : const_cast<Cluster&>(cluster_).nodes()) {
      if (node->id() != leaver_) out.push_back(node.get());
    }
    return out;
  }

  /// Describes the keys whose owners hold different records. Returns nullopt if there is none.
  [[nodiscard]] std::optional<std::string> differing() {
    const auto epoch = members().front()->view()->epoch;
    std::size_t keys = 0;
    std::string first;
    for (const auto& key : history_.keys) {
      const auto [partition, bytes] = cluster_.place_of(key);
      std::optional<Bytes> held;
      bool is_first = true;
      for (const auto owner : epoch->owners(partition)) {
        const auto stored = cluster_.find(owner)->store(partition).get(Space::records, bytes);
        if (!stored) return stored.error().message;
        if (!is_first && *stored != held) {
          ++keys;
          if (first.empty()) {
            first = "partition " + std::to_string(partition.value) + " at " +
                    cluster_.find(owner)->name();
          }
          break;
        }
        held = *stored;
        is_first = false;
      }
    }
    if (keys == 0) return std::nullopt;
    return std::to_string(keys) + " keys differ, the first in " + first;
  }

  [[nodiscard]] std::uint64_t hints() const {
    std::uint64_t count = 0;
    for (const auto& node : const_cast<Cluster&>(cluster_).nodes()) {
      for (std::uint16_t i = 0; i < node->shards(); ++i) {
        const auto status = node->status(ShardIndex{i});
        count += status.handoff.hints() + status.handoff.needs_repair;
      }
    }
    return count;
  }

  Random random_;
  Cluster cluster_;
  History history_;
  std::unique_ptr<Workload> workload_;
  std::map<KeyIndex, OperationIndex> last_;
  std::size_t one_ = 0;
  std::size_t other_ = 0;
  NodeId leaver_;
  std::uint64_t missed_ = 0;
};

}  // namespace

int run(const SeedArguments& arguments) {
  std::uint64_t missed = 0;
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    Departures departures(seed);
    departures.listen(listen);
    auto violation = departures.run();
    missed += departures.missed();
    return violation;
  });
  std::printf("%llu seeds, %llu hints and marks when the node left, %llu violations\n",
              static_cast<unsigned long long>(done.seeds), static_cast<unsigned long long>(missed),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 && missed > 0 ? 0 : 1;
}

}  // namespace coterie::sim::departures_scenario
