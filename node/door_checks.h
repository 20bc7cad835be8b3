#pragma once

#include <string>
#include <vector>

#include "node/config.h"

namespace coterie {

/// Says what is wrong with one setting and what would be right.
struct Complaint {
  std::string section;
  std::string key;
  std::string what;
};

/// Finds addresses in [doors] and [advertise] that cannot work or are not safe.
[[nodiscard]] std::vector<Complaint> check_doors(const Config& config,
                                                 const Surroundings& surroundings);
/// Finds the settings that are missing in a section [tls] that is only partly filled in.
[[nodiscard]] std::vector<Complaint> check_tls(const Config::Tls& tls, bool is_mode_stated);
/// Finds mistakes in cluster.initial_members: addresses to which nobody can connect, and a list
/// that does not fit this node's own addresses.
[[nodiscard]] std::vector<Complaint> check_members(const Config& config,
                                                   const Surroundings& surroundings);

}  // namespace coterie
