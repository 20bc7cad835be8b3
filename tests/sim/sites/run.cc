#include "tests/sim/sites/run.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/wire/site_limits.h"
#include "ring/plan/plan.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"
#include "tests/sim/sites/at_risk.h"

namespace coterie::sim {
namespace {

/// The time that a packet takes from one site to another.
constexpr Duration between_sites = 40ms;

std::size_t position_of(Cluster& cluster, const SimNode& node) {
  const auto& nodes = cluster.nodes();
  return static_cast<std::size_t>(
      std::ranges::find(nodes, &node, [](const auto& one) { return one.get(); }) - nodes.begin());
}

}  // namespace

SitesRun::Scenario SitesRun::scenario_of(std::uint64_t seed) {
  const std::vector<std::string> two = {"east", "east", "east", "west", "west", "west", "witness"};
  const std::vector<std::string> uneven = {"east", "east", "east", "west", "west"};
  const std::vector<Scenario> all = {
      {"second site", {"", "", ""}, {"west", "west", "west"}, {{"east", 3}, {"west", 3}}},
      {"third site", two, {"north", "north", "north"}, {{"east", 3}, {"west", 3}, {"north", 3}}},
      {"site taken away", two, {}, {{"west", 3}}},
      {"other numbers", uneven, {"west"}, {{"east", 2}, {"west", 3}}},
      {"nodes join", two, {"west", "east"}},
      {.name = "dead node replaced", .first = two, .later = {"east"}, .replaces_dead = true},
      {.name = "disk lost", .first = two, .later = {}, .wipes = true}};
  return all[static_cast<std::size_t>(seed % all.size())];
}

SitesRun::SitesRun(std::uint64_t seed)
    : random_(seed ^ 0x73697465),
      scenario_(scenario_of(seed)),
      cluster_(seed, draw_cluster()),
      watch_(cluster_) {
  for (std::size_t i = 0; i < scenario_.later.size(); ++i) (void)cluster_.add_node();
  // The members without a site become the east.
  std::ranges::replace(sites_, "", "east");
  for (const auto& node : cluster_.nodes()) {
    if (is_local_) history_.local_sites[node->index()] = site_of(*node);
  }
  // Every site has at least two copies, so every write is on at least two owners.
  history_.w_after_resize = 2;
  workload_ = std::make_unique<Workload>(cluster_, history_,
                                         Workload::Settings{.keys = 60,
                                                            .think_most = 500ms,
                                                            .own_quorum = 0,
                                                            .own_durability = 0,
                                                            .uses_interval = false});
  registers_ = std::make_unique<RegisterClients>(cluster_, random_.fork());
}

Cluster::Settings SitesRun::draw_cluster() {
  sites_ = scenario_.first;
  sites_.insert(sites_.end(), scenario_.later.begin(), scenario_.later.end());
  Cluster::Settings settings;
  settings.nodes = scenario_.first.size();
  settings.sites = sites_;
  settings.has_registers = true;
  settings.r_sites = settings.w_sites = SiteQuorum::local;
  if (random_.chance(0.3))
    (random_.chance(0.5) ? settings.r_sites : settings.w_sites) = SiteQuorum::each;
  is_local_ = settings.r_sites == settings.w_sites;
  // Without repairs, a write that only one site has stays there, so a change must not lose it.
  repairs_ = scenario_.wipes || random_.chance(0.4);
  settings.anti_entropy.enabled = repairs_;
  settings.anti_entropy.interval_s = 20;
  if (!repairs_) settings.hints.hints = 0;
  return settings;
}

std::optional<Violation> SitesRun::run(const Story::Line& listen) {
  cluster_.story().listen(listen);
  set_links("");
  for (const auto& node : cluster_.nodes()) start(*node);
  become_alike();
  if (bad_) return bad_;
  workload_->start();
  registers_->start();
  trouble(3);
  has_first_owners_ = false;
  if (scenario_.replaces_dead || scenario_.wipes) lose_first_node();
  if (!scenario_.wipes) change();
  trouble(2);
  workload_->stop();
  registers_->stop();
  wait_for([this] { return workload_->is_idle() && registers_->is_idle(); }, 60s, "calls hang");
  run_for(5s);  // the links that were lost are opened again
  if (repairs_) {
    run_for(limits::far_comparison_delay + 60s);
    for (const std::string& site : sites_)
      history_.spread_at.try_emplace(site, cluster_.world().now());
    ++tally_["converged"];
  }
  read_all();
  if (!bad_) bad_ = registers_->use_all();
  if (!bad_) bad_ = registers_->judge();
  tally_["register calls judged"] = registers_->calls();
  return bad_;
}

/// Makes the links between sites slow. Nothing passes to or from the site `cut_off`.
void SitesRun::set_links(const std::string& cut_off) {
  for (const auto& from : cluster_.nodes()) {
    for (const auto& to : cluster_.nodes()) {
      if (site_of(*from) == site_of(*to)) continue;
      cluster_.world().link(from->index(), to->index()) = {
          .delay_least = between_sites,
          .delay_most = between_sites + 5ms,
          .is_blocked = site_of(*from) == cut_off || site_of(*to) == cut_off,
          .loss = 0.02};
    }
  }
}

void SitesRun::trouble(int rounds) {
  for (int round = 0; round < rounds && !bad_; ++round) {
    const auto all = members();
    SimNode& node = *all[static_cast<std::size_t>(random_.below(all.size()))];
    if (random_.chance(0.6)) {
      cluster_.story().tell("people", "site " + site_of(node) + " is cut off");
      set_links(site_of(node));
      ++tally_["cuts"];
      const Duration length = random_.chance(0.2) ? 60s : draw(random_, 1s, 15s);
      run_for(length);
      check_at_risk(round == 0 ? std::optional(length + 3s) : std::nullopt);
      check_local_speed();
      set_links("");
      for (int second = 0; second < 3; ++second) {
        run_for(1s);
        check_at_risk(std::nullopt);
      }
      if (has_first_owners_ && repairs_) {
        run_for(30s);
        check_at_risk(2s);
      }
    } else {
      node.crash(Crash::process);
      watch_.forget(node);
      crashes_.push_back(cluster_.world().now());
      ++tally_["crashes"];
      run_for(draw(random_, 100ms, 5s));
      start(node);
    }
    become_alike();
  }
}

void SitesRun::check_local_speed() {
  const auto epoch = watch_.newest();
  const auto is_refilling = [&](const SimNode* node) {
    return !node->is_ready() ||
           !std::ranges::all_of(epoch->partitions_of(node->id()),
                                [node](PartitionId p) { return node->is_sure(p); });
  };
  if (!is_local_ || !epoch->changes().empty() || dead_ != nullptr ||
      std::ranges::any_of(members(), is_refilling))
    return;
  for (const SimNode* node : members()) {
    if (!has_site(epoch->sites(), site_of(*node)) ||
        node->view()->epoch->number() != epoch->number())
      continue;
    for (const auto kind : {OperationKind::put, OperationKind::get}) {
      const auto key = static_cast<KeyIndex>(random_.below(history_.keys.size()));
      const Operation& operation = history_.operations[ask(kind, key, *node)];
      ++tally_["local requests during a cut"];
      if (bad_ ||
          (operation.outcome == Outcome::done && operation.end - operation.begin < between_sites))
        continue;
      bad_ = {"local speed", "a request at " + node->name() + " took from " +
                                 seconds_text(operation.begin) + " to " +
                                 seconds_text(operation.end) + " " + operation.error};
    }
  }
}

void SitesRun::check_at_risk(std::optional<Duration> at_most) {
  // A node looks once a second, announces only writes that are a second old, and gossip takes time.
  constexpr Duration late_most = 3s;
  const auto epoch = watch_.newest();
  if (bad_ || !has_first_owners_ || epoch->sites().size() < 2 ||
      !std::ranges::all_of(members(), &SimNode::is_ready))
    return;
  for (const SimNode* node : members()) {
    if (!has_site(epoch->sites(), site_of(*node))) continue;
    const Duration shown = shown_at_risk(*node);
    const Duration truth =
        truly_at_risk(cluster_, *epoch, site_of(*node), history_, *workload_, crashes_);
    if (truth > late_most) ++tally_["seconds at risk compared"];
    if (shown + late_most >= truth && shown <= at_most.value_or(shown)) continue;
    bad_ = {"seconds at risk", node->name() + " shows " + seconds_text(Instant(shown)) +
                                   ", and the truth is " + seconds_text(Instant(truth))};
  }
}

void SitesRun::lose_first_node() {
  if (bad_) return;
  SimNode& node = *cluster_.nodes().front();
  node.crash(Crash::process);
  watch_.forget(node);
  Damage damage{.when = cluster_.world().now(), .owned = {}, .keys = {}};
  for (KeyIndex key = 0; key < history_.keys.size(); ++key) damage.owned.insert(key);
  damage.keys = damage.owned;
  history_.damages.push_back(std::move(damage));
  if (scenario_.replaces_dead) {
    dead_ = &node;
    return;
  }
  if (!node.begin_anew(node.id())) bad_ = {"progress", "the node does not begin anew"};
  start(node);
  wait_for(
      [&] {
        return node.is_ready() &&
               std::ranges::all_of(watch_.newest()->partitions_of(node.id()),
                                   [&](PartitionId p) { return node.is_sure(p); });
      },
      300s, "the node is not filled again");
  ++tally_[scenario_.name];
}

std::vector<plan::StagedChange> SitesRun::wanted(const Epoch& base) {
  std::vector<plan::StagedChange> out;
  for (const auto& node : std::span(cluster_.nodes()).subspan(scenario_.first.size())) {
    if (base.member(node->id()) != nullptr) continue;
    const Member member{
        .id = node->id(), .address = node->config().doors.gossip.text(), .site = site_of(*node)};
    if (dead_ == nullptr) {
      out.emplace_back(plan::Join{member});
    } else {
      out.emplace_back(plan::Replace{.node = dead_->id(), .by = member, .is_dead = true});
    }
  }
  if (!scenario_.sites.empty())
    out.emplace_back(plan::Replicas{copies_in(scenario_.sites), scenario_.sites});
  return out;
}

void SitesRun::change() {
  if (bad_) return;
  const auto base = watch_.newest();
  const auto planned = plan::make_plan(*base, wanted(*base), {});
  if (!planned) {
    bad_ = {"plan", planned.error().message};
    return;
  }
  propose(planned->next.contents());
  if (watch_.newest()->hash() != planned->next.hash()) return change();
  run_for(draw(random_, 0ms, 2s));
  if (dead_ == nullptr && random_.chance(0.2) && !watch_.newest()->changes().empty()) {
    auto contents = transition::following(*watch_.newest());
    const auto id = contents.changes.front().id;
    if (transition::take_step(contents, id, transition::Step::abort)) propose(std::move(contents));
  }
  if (dead_ == nullptr) trouble(2);
  wait_for([this] { return watch_.newest()->changes().empty(); }, 600s, "the change does not end");
  const Epoch& epoch = *watch_.newest();
  const bool is_finished = epoch.contents().owners == planned->owners;
  ++tally_[is_finished ? scenario_.name : "aborted"];
  for (const Site& site : base->sites()) {
    if (!has_site(epoch.sites(), site.name)) history_.spread_at[site.name] = cluster_.world().now();
  }
  dead_ = nullptr;
  become_alike();
}

/// Proposes an epoch until it or another one is decided.
void SitesRun::propose(EpochContents contents) {
  const auto next = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
  for (int tries = 0; !bad_ && watch_.newest()->number() < next->number(); ++tries) {
    const auto all = members();
    SimNode& node = *all[static_cast<std::size_t>(random_.below(all.size()))];
    if (node.is_ready()) node.propose(next, [](const Result<void>&) {});
    (void)cluster_.world().run_until(
        [&] {
          (void)watch_.look();
          return watch_.newest()->number() >= next->number();
        },
        5s);
    if (tries == 20) bad_ = {"progress", "no epoch is decided"};
  }
}

/// Reads all keys at every node that holds data. Each node counts its own copy.
void SitesRun::read_all() {
  for (const SimNode* node : members()) {
    if (watch_.newest()->partitions_of(node->id()).empty()) continue;
    for (KeyIndex key = 0; key < history_.keys.size() && !bad_; ++key) {
      const Operation& get = history_.operations[ask(OperationKind::get, key, *node)];
      if (!bad_ && get.outcome != Outcome::done)
        bad_ = {"progress", node->name() + ": " + get.error};
    }
  }
  if (!bad_) bad_ = check_history(history_);
}

OperationIndex SitesRun::ask(OperationKind kind, KeyIndex key, const SimNode& node) {
  auto is_done = std::make_shared<bool>(false);
  const OperationIndex index = workload_->issue(
      {.kind = kind, .key = key, .node = position_of(cluster_, node), .context_of = {}},
      [is_done](OperationIndex) { *is_done = true; });
  wait_for([&is_done] { return *is_done; }, 60s, "a request hangs");
  return index;
}

std::vector<SimNode*> SitesRun::members() {
  std::vector<SimNode*> out;
  for (const auto& node : cluster_.nodes()) {
    const bool is_in = watch_.newest() != nullptr && watch_.newest()->member(node->id()) != nullptr;
    if (is_in && node.get() != dead_) out.push_back(node.get());
  }
  return out;
}

const std::string& SitesRun::site_of(const SimNode& node) const {
  return sites_[position_of(const_cast<Cluster&>(cluster_), node)];
}

void SitesRun::start(SimNode& node) {
  if (!node.is_up() && !node.start()) bad_ = {"progress", node.name() + " does not start"};
}

void SitesRun::wait_for(const std::function<bool()>& done, Duration at_most,
                        const char* otherwise) {
  if (bad_) return;
  const bool is_done = cluster_.world().run_until(
      [&] {
        (void)watch_.look();
        return watch_.bad() || done();
      },
      at_most);
  bad_ = watch_.bad();
  if (!is_done && otherwise != nullptr) bad_ = {"progress", otherwise};
}

void SitesRun::become_alike() {
  wait_for([this] { return watch_.newest() != nullptr && watch_.are_alike(members()); }, 120s,
           "the nodes do not find each other");
}

void SitesRun::run_for(Duration time) {
  wait_for([] { return false; }, time, nullptr);
}

}  // namespace coterie::sim
