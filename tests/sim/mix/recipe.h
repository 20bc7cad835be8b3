#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ring/autopilot_state.h"
#include "ring/site.h"
#include "tests/sim/nodes/cluster.h"

namespace coterie::sim {

/// What the clients of a run use. Each feature is an Activity. They are judged in this order.
enum class Feature : std::uint8_t {
  records,       // plain requests to eventual buckets
  registers,     // the SDK's calls and transactions in a linearizable bucket
  overwrites,    // the ports' client and the SDK, which repeat writes to eventual buckets
  transactions,  // the ports' client, beside a slow node
  files,
  feeds,
  backups,  // only in backups_recipe(): other oracles do not allow for the pause of a snapshot
  merging,  // counters, sets and maps
  autopilot,
  large,             // changes that store their pages before they commit
  disks,             // bad disks and wrong clocks, and the truth of status and guards
  ranges,            // scans and deletes of ranges
  indexes,           // queries, while indexes come and go
  sessions,          // reads with R = 1 that must not go backwards
  races,             // the HTTP port's code and the SDK, which write and delete the same records
  register_indexes,  // queries beside transactions in a linearizable bucket
};

/// What happens to the cluster while the clients work.
enum class Episode : std::uint8_t {
  calm,
  slow_node,      // one node's packets are late, or it stutters, or both
  stall,          // a node pauses, or links hold their frames back
  hiccups,        // many short stalls, often of several links at once
  node_away,      // one node dies or freezes, and returns after some seconds
  site_trouble,   // a site is cut off, or a node crashes
  site_change,    // the SiteScenario happens
  readers_leave,  // the readers of feeds stop until the end
  node_leaves,
  node_dies,
  trials,       // each Trial of the recipe happens
  disk_trials,  // each DiskTrial of the recipe happens
  storm,        // the Nemesis strikes while the ring changes; no episode may follow
};

/// A situation in which the autopilot must act, or must not.
enum class Trial : std::uint8_t {
  nodes_arrive,
  node_is_lost,
  node_is_cut_off,  // from the other nodes, but not from its clients
  node_flaps,
  one_way_cut,
  node_is_drained,
  several_vanish,  // two nodes, a zone or a site
  upgrade,
  operator_stages,
  clock_is_days_off,
  disk_is_lost,
};
inline constexpr std::uint64_t trial_kinds = 11;

/// A fault of one machine. A wrong clock comes while another node is dead.
enum class DiskTrial : std::uint8_t {
  disk_fails,
  disk_hangs,
  disk_is_full,
  clock_is_ahead,
  clock_is_behind
};
inline constexpr std::uint64_t disk_trial_kinds = 5;

[[nodiscard]] constexpr bool is_of_clock(DiskTrial trial) {
  return trial >= DiskTrial::clock_is_ahead;
}

/// The sites of a cluster, and what its operator does.
struct SiteScenario {
  enum class Fate : std::uint8_t { stays, leaves, replaced, replaced_dead, loses_disk };

  const char* name;
  std::vector<std::string> first;  // the site of each initial member
  std::vector<std::string> later;  // the site of each node that joins
  std::vector<Site> sites = {};    // the copies that the operator wants; empty for no resize
  Fate fate = Fate::stays;         // of the first node
  bool begins_in_cut = false;      // the change begins while no data passes between the sites
  int troubles = 2;                // how many cuts and crashes happen during the change
};

/// Everything that a seed decides before its run begins.
struct Recipe {
  Cluster::Settings cluster;
  std::set<Feature> features;
  std::vector<Episode> episodes;
  std::optional<SiteScenario> sites;
  /// Clients pause this many times longer than usual, so that a run with many features stays short.
  int leisure = 1;

  struct Storm {
    int seconds = 25;
    double change_chance = 0;  // of a change of the ring, in each second
    bool keeps_members = false;
    bool destroys_data = false;
  };
  Storm storm;

  struct Feeds {
    bool uses_lww = false;
    bool is_short = false;  // the nodes keep their notes for only three seconds
    bool starts_in_peace = true;
    bool of_merging = false;  // the merging bucket has a feed and a reader
  };
  Feeds feeds;
  autopilot::Policy policy;
  std::vector<Trial> trials;
  std::vector<DiskTrial> disk_trials;
  bool restores_merging = false;  // the merging bucket is backed up and restored at the end

  [[nodiscard]] bool has(Feature feature) const { return features.contains(feature); }
  /// Returns true if the run tries the autopilot or bad disks. It is then long, and may move data.
  [[nodiscard]] bool has_trials() const { return has(Feature::autopilot) || has(Feature::disks); }
  [[nodiscard]] bool changes_owners() const {
    return sites || storm.change_chance > 0 || has_trials();
  }
  /// Returns the names of the features and of the cluster's properties.
  [[nodiscard]] std::vector<std::string> traits() const;
};

/// Draws any combination of features and episodes.
[[nodiscard]] Recipe mixed_recipe(std::uint64_t seed);

// These recipes spend a whole run on one subject, and so reach its rare cases sooner.
[[nodiscard]] Recipe files_recipe(std::uint64_t seed);
[[nodiscard]] Recipe feed_recipe(std::uint64_t seed);
[[nodiscard]] Recipe sites_recipe(std::uint64_t seed);
[[nodiscard]] Recipe ports_recipe(std::uint64_t seed);
[[nodiscard]] Recipe races_recipe(std::uint64_t seed);
[[nodiscard]] Recipe backups_recipe(std::uint64_t seed);
[[nodiscard]] Recipe large_recipe(std::uint64_t seed);
[[nodiscard]] Recipe merging_recipe(std::uint64_t seed);
/// In every second seed, the shards are so busy that buckets wait for their shares.
[[nodiscard]] Recipe ranges_recipe(std::uint64_t seed);
[[nodiscard]] Recipe indexes_recipe(std::uint64_t seed);
[[nodiscard]] Recipe register_indexes_recipe(std::uint64_t seed);
[[nodiscard]] Recipe sessions_recipe(std::uint64_t seed);
[[nodiscard]] Recipe autopilot_recipe(std::uint64_t seed);
[[nodiscard]] Recipe disks_recipe(std::uint64_t seed);
/// While the readers are stopped, a node leaves or notes are dropped. Another node then dies for
/// good. The readers must not wait for it.
[[nodiscard]] Recipe lost_notes_recipe(std::uint64_t seed);

}  // namespace coterie::sim
