#include "tests/sim/mix/recipe.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

namespace coterie::sim {
namespace {

constexpr std::array feature_names = {"records",   "registers", "overwrites", "transactions",
                                      "files",     "feeds",     "backups",    "merging",
                                      "autopilot", "large",     "disks",      "ranges",
                                      "indexes",   "sessions",  "races",      "register-indexes"};

/// Simulated disks are in memory, and a log fills each new segment with zeros.
constexpr std::size_t small_segment_bytes = 1U << 20;
/// Seeds below this one have no autopilot and no bad disks, because those make a run much longer.
/// This keeps ./check quick, because it always runs these seeds. Other tests cover both features.
constexpr std::uint64_t first_with_trials = 100;

SiteScenario site_scenario(std::uint64_t number) {
  using Fate = SiteScenario::Fate;
  using Names = std::vector<std::string>;
  const Names two = {"east", "east", "east", "west", "west", "west", "witness"};
  const Names uneven = {"east", "east", "east", "west", "west"};
  const Names spare = {"east", "east", "east", "east", "west", "west"};
  const std::vector<SiteScenario> all = {
      {"second site", {"", "", ""}, {"west", "west", "west"}, {{"east", 3}, {"west", 3}}},
      {"third site", two, {"north", "north", "north"}, {{"east", 3}, {"west", 3}, {"north", 3}}},
      {"site taken away", two, {}, {{"west", 3}}},
      {"other numbers", uneven, {"west"}, {{"east", 2}, {"west", 3}}},
      {"nodes join", two, {"west", "east"}},
      {"dead node replaced", two, {"east"}, {}, Fate::replaced_dead},
      {"disk lost", two, {}, {}, Fate::loses_disk},
      {"node replaced", two, {"east"}, {}, Fate::replaced, true},
      {"node leaves its site", spare, {}, {}, Fate::leaves, true}};
  return all[static_cast<std::size_t>(number % all.size())];
}

Recipe one_site(Random& random, std::uint64_t variant) {
  Recipe recipe;
  Cluster::Settings& cluster = recipe.cluster;
  cluster.nodes = static_cast<std::size_t>(3 + random.below(3));
  cluster.shards = {1, 2, 1};
  cluster.has_registers = true;
  cluster.has_runs = variant % 4 == 3;
  cluster.has_cold_reads = random.chance(0.3);
  cluster.brakes = cluster.has_cold_reads && random.chance(0.5);
  cluster.anti_entropy.interval_s = 5;
  cluster.store.segment_bytes = small_segment_bytes;
  cluster.vary_values(variant);
  cluster.draw_checkpoints(random);
  return recipe;
}

void add_sites(Recipe& recipe, const SiteScenario& scenario, Random& random) {
  recipe.sites = scenario;
  recipe.features.insert(Feature::records);
  Cluster::Settings& cluster = recipe.cluster;
  cluster.nodes = scenario.first.size();
  cluster.sites = scenario.first;
  cluster.sites.insert(cluster.sites.end(), scenario.later.begin(), scenario.later.end());
  cluster.has_registers = true;
  cluster.r_sites = cluster.w_sites = SiteQuorum::local;
  if (random.chance(0.3)) {
    (random.chance(0.5) ? cluster.r_sites : cluster.w_sites) = SiteQuorum::each;
  }
  cluster.anti_entropy.interval_s = 20;
}

/// Without repairs, a write that only one site has stays there, so a change must not lose it.
void draw_repairs(Recipe& recipe, Random& random) {
  if (recipe.sites->fate == SiteScenario::Fate::loses_disk || random.chance(0.4)) return;
  recipe.cluster.anti_entropy.enabled = false;
  recipe.cluster.hints.hints = 0;
}

void allow_damage(Recipe& recipe) {
  recipe.storm.destroys_data = true;
  recipe.cluster.scrub = {.interval_s = 10, .bytes_a_second = 1'000'000};
}

Recipe::Feeds feeds_of(std::uint64_t variant) {
  return {.uses_lww = variant % 3 == 0,
          .is_short = variant % 5 == 0,
          .starts_in_peace = variant % 7 != 0};
}

void add_episodes(Recipe& recipe, Episode episode, std::uint64_t count) {
  for (; count > 0; --count) recipe.episodes.push_back(episode);
}

void mix_sites(Recipe& recipe, Random& random) {
  add_sites(recipe, site_scenario(random.next()), random);
  recipe.sites->begins_in_cut = random.chance(0.6);
  recipe.sites->troubles = static_cast<int>(random.below(2));
  recipe.leisure *= 2;
  add_episodes(recipe, Episode::site_trouble, random.below(2));
  add_episodes(recipe, Episode::site_change, 1);
  add_episodes(recipe, Episode::stall, recipe.has(Feature::overwrites) ? 1 : 0);
  add_episodes(recipe, Episode::site_trouble, random.below(2));
  if (random.chance(0.4)) {
    add_episodes(recipe, Episode::storm, 1);
  } else if (!recipe.has(Feature::files) && !recipe.has(Feature::feeds)) {
    draw_repairs(recipe, random);
  }
}

autopilot::Policy draw_policy(Random& random) {
  autopilot::Policy policy;
  policy.joins = random.chance(0.9);
  policy.replace_after = std::chrono::seconds(8 + random.below(5));
  policy.balances = random.chance(0.7);
  policy.is_dry_run = random.chance(0.1);
  // In a dry run, nothing else may hold the autopilot back.
  const bool is_thrifty = random.chance(0.25) && !policy.is_dry_run;
  policy.percent_per_day = is_thrifty ? 20 : limits::autopilot_percent_most;
  policy.patience = std::chrono::seconds(1 + random.below(3));
  return policy;
}

/// Lets the trials take the place of an operator's scenario for sites, or come before the storm.
void add_autopilot(Recipe& recipe, std::uint64_t seed) {
  Random random(seed ^ 0x70696c6f);
  recipe.features.insert(Feature::autopilot);
  recipe.policy = draw_policy(random);
  // Neighbouring seeds begin with different trials, so that a few seeds have all kinds.
  recipe.trials = {static_cast<Trial>(seed % trial_kinds)};
  for (auto more = 1 + random.below(2); more > 0; --more) {
    recipe.trials.push_back(static_cast<Trial>(random.below(trial_kinds)));
  }
  recipe.leisure *= 2;
  // A removed node takes one copy with it, and the promises allow for one lost copy.
  recipe.storm.destroys_data = false;
  std::erase(recipe.episodes, Episode::site_change);
  recipe.episodes.insert(std::ranges::find(recipe.episodes, Episode::storm), Episode::trials);
  Cluster::Settings& cluster = recipe.cluster;
  // An empty disk is refilled by anti-entropy.
  if (std::ranges::count(recipe.trials, Trial::disk_is_lost) != 0)
    cluster.anti_entropy.enabled = true;
  if (recipe.sites) {
    recipe.sites = {"autopilot", site_scenario(1).first, {}};
    cluster.sites = recipe.sites->first;
    cluster.nodes = cluster.sites.size();
  } else if (random.chance(0.3)) {
    cluster.zones = {"a", "b", "c"};
    cluster.nodes = random.chance(0.5) ? 6 : cluster.nodes;
  }
}

/// Call this after add_autopilot(). The storm must destroy no data: a replaced node takes one copy
/// with it, and the promises allow for only one lost copy.
void add_disks(Recipe& recipe, std::uint64_t seed) {
  Random random(seed ^ 0x7369636b);
  recipe.features.insert(Feature::disks);
  auto& episodes = recipe.episodes;
  if (recipe.has(Feature::autopilot)) {
    // The autopilot would remove the dead node beside a wrong clock.
    recipe.disk_trials = {
        static_cast<DiskTrial>(random.below(std::to_underlying(DiskTrial::clock_is_ahead)))};
    episodes.insert(std::ranges::find(episodes, Episode::storm), Episode::disk_trials);
    return;
  }
  // Neighbouring seeds begin with different trials, so that a few seeds have all kinds.
  recipe.disk_trials = {static_cast<DiskTrial>(seed % disk_trial_kinds),
                        static_cast<DiskTrial>(random.below(disk_trial_kinds))};
  recipe.leisure *= 2;
  episodes.insert(episodes.begin(), Episode::disk_trials);
  if (recipe.sites) return;
  if (is_of_clock(recipe.disk_trials.front())) {
    // In a larger cluster, the right clocks are still a majority.
    recipe.cluster.nodes = std::min<std::size_t>(recipe.cluster.nodes, 4);
  } else if (random.chance(0.25)) {
    // Two nodes of one zone share no partition, so one may be drained beside the other's bad disk.
    recipe.cluster.zones = {"a", "b", "c"};
    recipe.cluster.nodes = 6;
  }
}

Recipe mix_without_autopilot(std::uint64_t seed) {
  Random random(seed ^ 0x6d6978);
  Recipe recipe = one_site(random, random.next());
  while (recipe.features.size() < 2) {
    for (std::size_t i = 0; i < static_cast<std::size_t>(Feature::backups); ++i) {
      if (random.chance(0.5)) recipe.features.insert(static_cast<Feature>(i));
    }
  }
  // This feature has its own random numbers, so that it changes nothing else in the recipe.
  if (Random(seed ^ 0x6d657267).chance(0.5)) recipe.features.insert(Feature::merging);
  recipe.leisure = 2;
  recipe.cluster.encrypts_gossip = random.chance(0.4);
  recipe.feeds = feeds_of(random.next());
  recipe.feeds.of_merging = recipe.has(Feature::feeds);
  recipe.storm.seconds = static_cast<int>(10 + random.below(16));
  if (recipe.has(Feature::transactions)) add_episodes(recipe, Episode::slow_node, 1);
  add_episodes(recipe, Episode::stall, random.below(4));
  if (random.chance(0.3)) {
    mix_sites(recipe, random);
    return recipe;
  }
  recipe.cluster.sloppy = recipe.cluster.nodes > 3 && random.chance(0.2);
  if (random.chance(0.5)) recipe.storm.change_chance = 0.25;
  // Destroyed data could make the index of the file store lose changes.
  if (!recipe.has(Feature::files) && random.chance(0.5)) allow_damage(recipe);
  add_episodes(recipe, Episode::storm, 1);
  return recipe;
}

}  // namespace

std::vector<std::string> Recipe::traits() const {
  std::vector<std::string> out;
  for (const Feature feature : features) {
    out.emplace_back(feature_names.at(static_cast<std::size_t>(feature)));
  }
  if (sites) out.emplace_back("sites");
  if (!sites && cluster.nodes > cluster.replicas) out.emplace_back("more nodes than copies");
  if (!cluster.zones.empty()) out.emplace_back("zones");
  if (policy.is_dry_run) out.emplace_back("a dry run");
  if (cluster.sloppy) out.emplace_back("sloppy buckets");
  if (cluster.changes_keys) out.emplace_back("encrypted disks");
  if (cluster.encrypts_gossip) out.emplace_back("encrypted gossip");
  if (std::ranges::count(episodes, Episode::storm) != 0) out.emplace_back("a storm");
  return out;
}

Recipe mixed_recipe(std::uint64_t seed) {
  Recipe recipe = mix_without_autopilot(seed);
  const bool may_have = seed >= first_with_trials;
  if (may_have && Random(seed ^ 0x6175746f).chance(0.4)) add_autopilot(recipe, seed);
  if (may_have && !recipe.storm.destroys_data && Random(seed ^ 0x6469736b).chance(0.3)) {
    add_disks(recipe, seed);
  }
  if (may_have && !recipe.has_trials() && Random(seed ^ 0x72616e67).chance(0.5)) {
    recipe.features.insert(Feature::ranges);
  }
  if (may_have && Random(seed ^ 0x696e6478).chance(0.5)) recipe.features.insert(Feature::indexes);
  if (may_have && Random(seed ^ 0x72656769).chance(0.3)) {
    recipe.features.insert(Feature::register_indexes);
  }
  if (may_have && Random(seed ^ 0x73657373).chance(0.5)) recipe.features.insert(Feature::sessions);
  if (may_have && !recipe.has_trials() && Random(seed ^ 0x72616365).chance(0.5)) {
    recipe.features.insert(Feature::races);
    // The episode `slow_node` comes first, because it needs a cluster without other trouble.
    const int place = recipe.has(Feature::transactions) ? 1 : 0;
    recipe.episodes.insert(recipe.episodes.begin() + place, Episode::hiccups);
  }
  return recipe;
}

Recipe autopilot_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x6175746f);
  Recipe recipe = mix_without_autopilot(seed);
  // These runs are long, so they keep only one of the other features.
  const auto kept = static_cast<std::ptrdiff_t>(random.below(recipe.features.size()));
  recipe.features = {Feature::records, *std::next(recipe.features.begin(), kept)};
  std::erase(recipe.episodes, Episode::stall);
  add_autopilot(recipe, seed);
  return recipe;
}

Recipe disks_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x6469736b);
  Recipe recipe = one_site(random, random.next());
  recipe.features = {Feature::records};
  if (random.chance(0.25)) recipe.features.insert(Feature::registers);
  recipe.cluster.sloppy = recipe.cluster.nodes > 3 && random.chance(0.2);
  const bool has_autopilot = seed % 6 == 0;
  if (has_autopilot) add_autopilot(recipe, seed);
  add_disks(recipe, seed);
  if (!has_autopilot) return recipe;
  // The autopilot gets only one trial, in which nothing holds it back.
  recipe.trials.clear();
  recipe.disk_trials = {seed % 12 == 0 ? DiskTrial::disk_fails : DiskTrial::disk_hangs};
  recipe.policy.is_dry_run = false;
  recipe.policy.percent_per_day = limits::autopilot_percent_most;
  return recipe;
}

Recipe files_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x66696c65);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::files};
  recipe.episodes = {Episode::storm};
  recipe.storm = {.seconds = 30, .change_chance = 0.1, .keeps_members = true};
  return recipe;
}

Recipe feed_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x66656564);
  Recipe recipe = one_site(random, seed);
  recipe.cluster.sloppy = recipe.cluster.nodes > 3 && random.chance(0.3);
  recipe.features = {Feature::feeds};
  recipe.feeds = feeds_of(seed);
  recipe.episodes = {Episode::storm};
  if (seed % 2 == 0) recipe.storm.change_chance = 0.25;
  allow_damage(recipe);
  return recipe;
}

Recipe sites_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x73697465);
  Recipe recipe;
  recipe.features = {Feature::registers};
  recipe.cluster.store.segment_bytes = small_segment_bytes;
  add_sites(recipe, site_scenario(seed), random);
  draw_repairs(recipe, random);
  add_episodes(recipe, Episode::site_trouble, recipe.sites->begins_in_cut ? 0 : 3);
  // A site that is taken away after a cut has many writes that no other site has.
  if (recipe.sites->sites.size() == 1 && seed % 2 == 0) recipe.sites->begins_in_cut = true;
  add_episodes(recipe, Episode::site_change, 1);
  add_episodes(recipe, Episode::site_trouble, 2);
  return recipe;
}

Recipe ports_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x706f7274);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::overwrites, Feature::transactions};
  add_episodes(recipe, Episode::slow_node, 1);
  add_episodes(recipe, Episode::stall, 4);
  return recipe;
}

Recipe races_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x72616365);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::races};
  if (random.chance(0.3)) recipe.features.insert(Feature::merging);
  recipe.storm.seconds = 10;
  // Without hints, an owner stays behind until a comparison has reached it.
  if (random.chance(0.3)) recipe.cluster.hints.hints = 0;
  if (seed % 8 == 0) {
    recipe.episodes = {Episode::hiccups};
    mix_sites(recipe, random);
    return recipe;
  }
  if (random.chance(0.6)) recipe.cluster.nodes = std::max<std::size_t>(recipe.cluster.nodes, 4);
  // A node that refuses requests at random would fail plain puts by itself.
  recipe.cluster.brakes = false;
  recipe.episodes = {Episode::node_away, Episode::hiccups, Episode::stall, Episode::storm};
  if (seed % 4 == 1) {
    recipe.cluster.sloppy = true;
    recipe.cluster.nodes = std::max<std::size_t>(recipe.cluster.nodes, 4);
    recipe.cluster.hints = {};
  }
  if (random.chance(0.4)) recipe.storm.change_chance = 0.25;
  return recipe;
}

Recipe backups_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x6261636b);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::backups};
  if (random.chance(0.5)) recipe.features.insert(Feature::registers);
  recipe.leisure = 2;
  recipe.episodes = {Episode::calm, Episode::calm,
                     random.chance(0.3) ? Episode::slow_node : Episode::stall};
  if (random.chance(0.25)) {
    mix_sites(recipe, random);
    return recipe;
  }
  if (random.chance(0.5)) recipe.storm.change_chance = 0.25;
  if (random.chance(0.5)) allow_damage(recipe);
  add_episodes(recipe, Episode::storm, 1);
  return recipe;
}

/// The faults are those of the runs for backups.
Recipe large_recipe(std::uint64_t seed) {
  Recipe recipe = backups_recipe(seed);
  recipe.features.erase(Feature::backups);
  recipe.features.insert(Feature::large);
  return recipe;
}

Recipe merging_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x6d657267);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::merging};
  recipe.episodes = {Episode::calm, Episode::calm, Episode::stall};
  recipe.storm.seconds = 20;
  if (seed % 4 == 0) {
    mix_sites(recipe, random);
  } else {
    if (seed % 4 == 1) {
      recipe.cluster.sloppy = true;
      recipe.cluster.nodes = std::max<std::size_t>(recipe.cluster.nodes, 4);
    }
    if (random.chance(0.5)) recipe.storm.change_chance = 0.25;
    if (random.chance(0.3)) allow_damage(recipe);
    add_episodes(recipe, random.chance(0.3) ? Episode::slow_node : Episode::stall, 1);
    add_episodes(recipe, Episode::storm, 1);
  }
  recipe.feeds.of_merging = recipe.cluster.anti_entropy.enabled && random.chance(0.4);
  recipe.restores_merging = random.chance(0.5);
  return recipe;
}

Recipe ranges_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x72616e67);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::ranges};
  if (random.chance(0.3)) recipe.features.insert(Feature::records);
  recipe.episodes = {Episode::calm, Episode::calm, Episode::stall};
  recipe.storm.seconds = 20;
  // Without frequent purges, long stretches of dead records stay.
  if (random.chance(0.7)) recipe.cluster.purge_interval_seconds = 30;
  if (seed % 2 == 0) recipe.cluster.event_cost = draw(random, 500us, 2ms);
  if (seed % 8 == 5) {
    mix_sites(recipe, random);
    return recipe;
  }
  if (random.chance(0.5)) recipe.storm.change_chance = 0.25;
  add_episodes(recipe, Episode::storm, 1);
  return recipe;
}

Recipe indexes_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x696e6478);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::indexes};
  recipe.episodes = {Episode::calm, Episode::stall, Episode::stall};
  recipe.storm.seconds = 20;
  if (seed % 8 == 5) {
    mix_sites(recipe, random);
    return recipe;
  }
  if (random.chance(0.5)) recipe.storm.change_chance = 0.25;
  if (seed % 4 == 2) allow_damage(recipe);
  add_episodes(recipe, Episode::storm, 1);
  return recipe;
}

Recipe register_indexes_recipe(std::uint64_t seed) {
  Recipe recipe = indexes_recipe(seed);
  recipe.features.erase(Feature::indexes);
  recipe.features.insert(Feature::register_indexes);
  return recipe;
}

Recipe sessions_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x73657373);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::sessions};
  recipe.episodes = {Episode::calm, Episode::stall, Episode::stall};
  recipe.storm.seconds = 20;
  // Without hints, an owner stays behind until a comparison has reached it.
  if (random.chance(0.5)) recipe.cluster.hints.hints = 0;
  if (seed % 4 == 0) {
    mix_sites(recipe, random);
    return recipe;
  }
  recipe.cluster.sloppy = recipe.cluster.nodes > 3 && random.chance(0.3);
  if (random.chance(0.5)) recipe.storm.change_chance = 0.25;
  add_episodes(recipe, Episode::storm, 1);
  return recipe;
}

Recipe lost_notes_recipe(std::uint64_t seed) {
  Random random(seed ^ 0x6c6f7374);
  Recipe recipe = one_site(random, seed);
  recipe.features = {Feature::feeds};
  recipe.feeds.is_short = seed % 2 == 1;
  recipe.episodes = {Episode::calm, Episode::readers_leave, Episode::calm};
  if (recipe.feeds.is_short) {
    add_episodes(recipe, Episode::calm, 4);
  } else {
    recipe.cluster.nodes = std::max<std::size_t>(recipe.cluster.nodes, 4);
    add_episodes(recipe, Episode::node_leaves, 1);
  }
  add_episodes(recipe, Episode::node_dies, 1);
  return recipe;
}

}  // namespace coterie::sim
