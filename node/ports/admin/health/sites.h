#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "ring/epoch.h"

namespace coterie::admin {

struct Facts;
struct Problem;

/// The state of one site, and what would happen if it failed now. Nodes that are down stay down.
struct SiteHealth {
  std::string name;
  std::uint32_t copies = 0;
  std::uint32_t nodes = 0;        ///< without witnesses
  std::uint32_t nodes_alive = 0;  ///< and not cut off from this node
  bool has_local_quorums = true;  ///< now, in all partitions
  bool may_fail = false;          ///< all buckets go on without this site
  /// The buckets whose R and W are numbers go on without this site. So do linearizable buckets.
  bool numbers_survive = true;
  /// Some other site is not away, and each such site keeps its local quorums without this one.
  bool local_quorums_survive = true;
  bool voters_survive = false;  ///< a majority of the voters is alive outside of this site
  /// Those of `nodes_alive` that have a disk that has failed or hangs.
  std::uint32_t nodes_with_bad_disk = 0;
  /// The age of the oldest write of this site that no other site has confirmed, or 0.
  std::chrono::seconds at_risk{0};
  /// False if more writes may be at risk: a node is not alive, has a bad disk or still starts, or
  /// `is_unchecked`.
  bool is_at_risk_complete = true;
  /// Copies must be compared or refilled before all writes at risk are known.
  bool is_unchecked = false;

  [[nodiscard]] bool is_away() const { return nodes_alive == 0; }
};

/// Returns the sites in the order of the epoch, or none if there are fewer than two.
[[nodiscard]] std::vector<SiteHealth> health_of_sites(const Facts& facts);

/// Returns true if the member holds data in a site that is away.
[[nodiscard]] bool is_away_with_site(const Member& member, std::span<const SiteHealth> sites);

/// Returns a text that names the refused requests, if exactly one site lacks its local quorums.
/// Returns nullopt if that is this node's site, or if no bucket is local.
[[nodiscard]] std::optional<std::string> local_service_text(const Facts& facts,
                                                            std::span<const SiteHealth> sites);

/// Adds a problem to `out` for each site whose writes do not reach another site that is alive.
void judge_writes_at_risk(std::span<const SiteHealth> sites, std::vector<Problem>& out);

}  // namespace coterie::admin
