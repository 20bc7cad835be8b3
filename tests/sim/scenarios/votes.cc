// Nodes lose their disks one after the other and begin anew, while clients use a linearizable
// bucket. Some crash again around their fence. Each time, the cluster must give the copies their
// votes back by itself and with few epochs, so that it can lose another node.

#include <algorithm>
#include <cstdio>
#include <functional>
#include <optional>

#include "tests/sim/nodes/cluster.h"
#include "tests/sim/register_clients.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::votes_scenario {
namespace {

class LostVotes {
 public:
  explicit LostVotes(std::uint64_t seed)
      : random_(seed), cluster_(seed, draw_cluster()), clients_(cluster_, random_.fork()) {}

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    cluster_.story().listen(listen);
    if (!start_all()) return Violation{"progress", "the cluster does not form"};
    clients_.start();
    cluster_.world().run_for(3s);
    for (int round = 0; round < 2; ++round) {
      if (auto bad = lose_disk(any_node())) return bad;
    }
    clients_.stop();
    (void)until([this] { return clients_.is_idle(); });
    for (const auto& node : cluster_.nodes()) {
      cluster_.world().run_for(3s);
      node->crash(Crash::process);
      cluster_.world().run_for(3s);
      if (auto bad = clients_.use_all()) return bad;
      if (!start_all()) return Violation{"progress", "the cluster is not whole"};
    }
    return clients_.judge();
  }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster() {
    Cluster::Settings settings{.shards = {2, 1}, .has_registers = true};
    settings.nodes = static_cast<std::size_t>(3 + random_.below(3));
    settings.encrypts_gossip = random_.chance(0.3);
    return settings;
  }

  SimNode& any_node() { return *cluster_.nodes()[random_.below(cluster_.nodes().size())]; }
  bool until(const std::function<bool()>& is_so) { return cluster_.world().run_until(is_so, 60s); }

  bool start_all() {
    for (const auto& node : cluster_.nodes()) {
      if (!node->is_up() && !node->start()) return false;
    }
    return until([this] { return cluster_.is_whole(); });
  }

  [[nodiscard]] std::optional<Violation> lose_disk(SimNode& node) {
    const SimNode& other = *cluster_.nodes()[cluster_.nodes()[0].get() == &node ? 1 : 0];
    const auto before = other.view()->epoch->number().number;
    node.crash(Crash::power);
    if (!node.begin_anew(node.id()) || !node.start()) return Violation{"progress", "no recovery"};
    // The node crashes before its fence, or during it, or not at all.
    const bool crashes_early = random_.chance(0.3);
    const auto is_known = [&] { return other.view()->copies_without_votes().contains(node.id()); };
    if (!crashes_early && !until(is_known)) {
      return Violation{"votes", other.name() + " hears of no copies without votes"};
    }
    if (crashes_early || random_.chance(0.5)) {
      cluster_.world().run_for(draw(random_, 0ms, crashes_early ? 2000ms : 100ms));
      node.crash(random_.chance(0.5) ? Crash::power : Crash::process);
      cluster_.world().run_for(draw(random_, 0s, 10s));
    }
    const auto is_healed = [&](const auto& each) {
      // A node publishes no view for a change of its own copies.
      if (each.get() == &node) return true;
      const auto view = each->view();
      return view->epoch->number().number > before && view->epoch->changes().empty() &&
             view->unsure_copies().empty() && view->copies_without_votes().empty();
    };
    if (!start_all() || !until([&] { return std::ranges::all_of(cluster_.nodes(), is_healed); })) {
      return Violation{"votes", "the copies of " + node.name() + " do not vote again"};
    }
    // The votes must last: purges that the node has missed must not empty its copies again.
    const auto healed = other.view()->epoch->number().number;
    cluster_.world().run_for(5s);
    if (other.view()->epoch->number().number != healed) {
      return Violation{"votes", node.name() + " has lost its votes again"};
    }
    // A fence takes three epochs. A power loss may undo a refill, which then needs a second fence.
    if (healed > before + 6) return Violation{"votes", "too many epochs"};
    return std::nullopt;
  }

  Random random_;
  Cluster cluster_;
  RegisterClients clients_;
};

}  // namespace

int run(const SeedArguments& arguments) {
  const auto done = run_seeds(arguments, [](std::uint64_t seed, const Story::Line& listen) {
    return LostVotes(seed).run(listen);
  });
  std::printf("%llu seeds, %llu violations\n", static_cast<unsigned long long>(done.seeds),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 ? 0 : 1;
}

}  // namespace coterie::sim::votes_scenario
