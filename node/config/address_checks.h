#pragma once

#include <string>
#include <vector>

#include "node/config/config.h"

namespace coterie {

/// A configuration error: what is wrong with one setting, and how to fix it.
struct Complaint {
  std::string section;
  std::string key;
  std::string what;
};

/// Finds addresses in [doors] and [advertise] that cannot work or are not safe.
[[nodiscard]] std::vector<Complaint> check_doors(const Config& config,
                                                 const Surroundings& surroundings);
/// Reports the settings that are missing from an incomplete [tls] section.
[[nodiscard]] std::vector<Complaint> check_tls(const Config::Tls& tls, bool is_mode_stated);
/// Finds mistakes in cluster.initial_members and cluster.seeds: addresses that nobody can connect
/// to, and inconsistencies with this node's own addresses.
[[nodiscard]] std::vector<Complaint> check_members(const Config& config,
                                                   const Surroundings& surroundings);
/// Returns true if the node is no member, and either has seeds or is no initial member.
[[nodiscard]] bool is_newcomer(const Config& config, const Surroundings& surroundings);

}  // namespace coterie
