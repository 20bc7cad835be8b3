#include "tests/sim/sites/episodes.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/wire/site_limits.h"
#include "ring/plan/plan.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"
#include "tests/sim/sites/at_risk.h"

namespace coterie::sim {

void SiteEpisodes::trouble() {
  const bool is_first = std::exchange(is_untroubled_, false);
  SimNode& node = scene_.some_member();
  if (random_.chance(0.6)) {
    cut_off(scene_.site_of(node), false);
    const Duration length =
        random_.chance(0.2 / scene_.recipe.leisure) ? 60s : draw(random_, 1s, 15s);
    scene_.run_for(length);
    check_at_risk(is_first ? std::optional(length + 3s) : std::nullopt);
    check_local_speed();
    scene_.mend_links();
    watch_risk(3);
    if (has_first_owners_ && repairs()) {
      scene_.run_for(30s);
      check_at_risk(2s);
    }
  } else {
    scene_.crash(node);
    crashes_.push_back(scene_.now());
    ++scene_.tally["crashes"];
    scene_.run_for(draw(random_, 100ms, 5s));
    scene_.start(node);
  }
  scene_.become_alike();
}

/// If gossip passes, only the peer ports are cut. The ring can then change, although no write
/// crosses the link.
void SiteEpisodes::cut_off(const std::string& site, bool passes_gossip) {
  Cluster& cluster = scene_.cluster;
  scene_.tell("site " + site + " is cut off" + (passes_gossip ? ", but gossip passes" : ""));
  ++scene_.tally["cuts"];
  for (const auto& from : cluster.nodes()) {
    for (const auto& to : cluster.nodes()) {
      if ((scene_.site_of(*from) == site) == (scene_.site_of(*to) == site)) continue;
      if (passes_gossip) {
        cluster.network().cut(from->index(), to->config().doors.peer, SimNetwork::Cut::drop);
      } else {
        cluster.world().link(from->index(), to->index()).is_blocked = true;
      }
    }
  }
}

void SiteEpisodes::watch_risk(int seconds) {
  for (; seconds > 0; --seconds) {
    scene_.run_for(1s);
    check_at_risk(std::nullopt);
  }
}

bool SiteEpisodes::is_full(const SimNode& node) const {
  return node.is_ready() && std::ranges::all_of(scene_.epoch().partitions_of(node.id()),
                                                [&](PartitionId p) { return node.is_sure(p); });
}

bool SiteEpisodes::has_dead_member() const {
  return scene_.dead != nullptr && scene_.epoch().member(scene_.dead->id()) != nullptr;
}

void SiteEpisodes::check_local_speed() {
  const Epoch& epoch = scene_.epoch();
  const auto members = scene_.members();
  if (scene_.history.local_sites.empty() || !epoch.changes().empty() ||
      !std::ranges::all_of(members, [this](const SimNode* node) { return is_full(*node); })) {
    return;
  }
  for (const SimNode* node : members) {
    if (!has_site(epoch.sites(), scene_.site_of(*node))) continue;
    if (!node->is_ready() || node->view()->epoch->number() != epoch.number()) continue;
    for (const auto kind : {OperationKind::put, OperationKind::get}) {
      const auto key = static_cast<KeyIndex>(random_.below(scene_.history.keys.size()));
      Operation asked = records_.ask(kind, key, *node);
      // Some runs have so small an overlay that disks refuse writes. A client then tries again.
      const auto is_busy = [&] {
        return asked.error.contains("too slow for the writes") || records_.has_met_brake(asked);
      };
      for (int i = 0; i < 3 && is_busy() && asked.end - asked.begin < between_sites; ++i) {
        scene_.run_for(100ms);
        asked = records_.ask(kind, key, *node);
      }
      ++scene_.tally["local requests during a cut"];
      if (asked.outcome == Outcome::done && asked.end - asked.begin < between_sites) continue;
      scene_.report(Violation{"local speed", "a request at " + node->name() + " took from " +
                                                 seconds_text(asked.begin) + " to " +
                                                 seconds_text(asked.end) + " " + asked.error});
    }
  }
}

void SiteEpisodes::check_at_risk(std::optional<Duration> at_most) {
  // A node looks once a second, announces only writes that are a second old, and gossip takes time.
  constexpr Duration late_most = 3s;
  const Epoch& epoch = scene_.epoch();
  const auto members = scene_.members();
  if (!epoch.autopilot().actions.empty()) {
    has_first_owners_ = false;
    at_most.reset();
  }
  if (epoch.sites().size() < 2 || has_dead_member()) return;
  if (!std::ranges::all_of(members, &SimNode::is_ready)) return;
  for (const Site& site : epoch.sites()) {
    const auto truth_without = [&](const std::vector<Instant>& crashes) {
      return truly_at_risk(scene_.cluster, epoch, site.name, scene_.history, records_.workload(),
                           crashes);
    };
    const Duration whole_truth = truth_without({});
    for (const SimNode* node : members) {
      // A node shows no figure before it knows that its site has copies.
      const auto known = node->view()->epoch;
      if (scene_.site_of(*node) != site.name || known->member(node->id()) == nullptr) continue;
      if (known->sites().size() < 2 || !has_site(known->sites(), site.name)) continue;
      // An incomplete figure may lack the writes that a crashed node or a former owner knew of.
      const bool is_complete = is_at_risk_complete(*node);
      const Duration truth =
          is_complete || !has_first_owners_ ? whole_truth : truth_without(crashes_);
      const Duration shown = shown_at_risk(*node);
      const bool has_bound = is_complete || has_first_owners_;
      if (truth > late_most && !has_bound) {
        ++scene_.tally["seconds at risk called unknown"];
      } else if (truth > late_most) {
        ++scene_.tally[has_first_owners_ ? "seconds at risk compared"
                                         : "seconds at risk compared after a change"];
      }
      const bool is_low = has_bound && shown < truth - late_most;
      if (!is_low && shown <= at_most.value_or(shown)) continue;
      scene_.report(Violation{is_low ? "too few seconds at risk" : "too many seconds at risk",
                              node->name() + " shows " + seconds_text(Instant(shown)) +
                                  ", and the truth is " + seconds_text(Instant(truth)) + ", at " +
                                  seconds_text(scene_.now()) + " (" + scenario_.name + ")"});
    }
  }
}

void SiteEpisodes::play_scenario() {
  has_first_owners_ = is_untroubled_ = false;
  SimNode& first = *scene_.cluster.nodes().front();
  if (scenario_.begins_in_cut) {
    cut_off(scene_.site_of(first), true);
    scene_.run_for(draw(random_, 5s, 15s));
  }
  scene_.tell(std::string("the scenario begins: ") + scenario_.name);
  if (scenario_.fate == Fate::replaced_dead || scenario_.fate == Fate::loses_disk) {
    scene_.lose(first);
    crashes_.push_back(scene_.now());
  }
  if (scenario_.fate == Fate::replaced_dead) scene_.dead = &first;
  scenario_.fate == Fate::loses_disk ? refill(first) : change();
  watch_risk(5);
}

void SiteEpisodes::refill(SimNode& node) {
  if (!node.begin_anew(node.id())) scene_.give_up("the node does not begin anew");
  scene_.start(node);
  if (scenario_.begins_in_cut) watch_risk(10);
  scene_.mend_links();
  scene_.wait_for([&] { return is_full(node); }, 300s, "the node is not filled again");
  ++scene_.tally[scenario_.name];
}

std::vector<plan::StagedChange> SiteEpisodes::wanted(const Epoch& base) {
  const auto& nodes = scene_.cluster.nodes();
  const NodeId first = nodes.front()->id();
  std::vector<plan::StagedChange> out;
  for (const auto& node : std::span(nodes).subspan(scenario_.first.size())) {
    if (base.member(node->id()) != nullptr) continue;
    const Member member{.id = node->id(),
                        .address = node->config().doors.gossip.text(),
                        .site = scene_.site_of(*node)};
    if (scenario_.fate == Fate::stays) {
      out.emplace_back(plan::Join{member});
    } else {
      out.emplace_back(plan::Replace{.node = first, .by = member, .is_dead = has_dead_member()});
    }
  }
  if (scenario_.fate == Fate::leaves) out.emplace_back(plan::Leave{first});
  if (!scenario_.sites.empty()) {
    out.emplace_back(plan::Replicas{copies_in(scenario_.sites), scenario_.sites});
  }
  return out;
}

void SiteEpisodes::change() {
  if (scene_.is_over()) return;
  const Epoch& base = scene_.epoch();
  const auto planned = plan::make_plan(base, wanted(base), {});
  if (!planned) return scene_.give_up("no plan: " + planned.error().message);
  if (!scene_.propose(planned->next.contents())) return change();
  scene_.run_for(draw(random_, 0ms, 2s));
  if (scene_.dead == nullptr && random_.chance(0.2) && !scene_.epoch().changes().empty()) {
    auto contents = transition::following(scene_.epoch());
    const auto id = contents.changes.front().id;
    if (transition::take_step(contents, id, transition::Step::abort)) {
      scene_.propose(std::move(contents));
    }
  }
  if (scenario_.begins_in_cut) {
    watch_risk(15);
    scene_.mend_links();
    watch_risk(3);
  }
  for (int i = 0; i < scenario_.troubles && scene_.dead == nullptr; ++i) trouble();
  scene_.wait_for([this] { return scene_.epoch().changes().empty(); }, 600s,
                  "the change does not end");
  const Epoch& epoch = scene_.epoch();
  ++scene_.tally[epoch.contents().owners == planned->owners ? scenario_.name : "aborted"];
  for (const Site& site : base.sites()) {
    if (!has_site(epoch.sites(), site.name)) scene_.history.spread_at[site.name] = scene_.now();
  }
  scene_.become_alike();
  // Later writes would hide a write that the change has lost.
  for (KeyIndex key = 0; key < scene_.history.keys.size() && !scene_.is_over(); ++key) {
    (void)records_.ask(OperationKind::get, key, scene_.some_member());
  }
}

void SiteEpisodes::converge() {
  scene_.run_for(5s);  // the links that were lost are opened again
  if (!repairs()) return;
  scene_.run_for(limits::far_comparison_delay + 60s);
  for (const auto& node : scene_.cluster.nodes()) {
    scene_.history.spread_at.try_emplace(scene_.site_of(*node), scene_.now());
  }
  for (const SimNode* node : scene_.members()) {
    if (!node->is_ready() || is_at_risk_complete(*node)) continue;
    scene_.report(Violation{"the seconds at risk become known", "not at " + node->name()});
  }
  ++scene_.tally["converged"];
}

}  // namespace coterie::sim
