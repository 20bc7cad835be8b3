#pragma once

#include <cstdint>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"

namespace coterie {

struct BirthInput {
  /// The new cluster's id, chosen at random by the node that proposes the epoch.
  ClusterId cluster;
  /// The seed for hashing keys to tokens, chosen at random by the node that proposes the epoch.
  std::uint64_t hash_seed = 0;
  std::uint32_t partitions = 0;
  std::uint32_t replicas = 0;
  std::vector<Member> members;  ///< all nodes of the setting `initial_members`, in any order
  /// The cluster's first buckets, in any order. first_epoch() sorts them by name and numbers them
  /// from 1.
  std::vector<Bucket> buckets;
  /// With sites, the buckets' R and W are converted from `replicas` to all copies, as in a resize.
  std::vector<Site> sites = {};
};

/// Returns the sites of a new cluster, in the order of their first members. Each site gets
/// `replicas` copies, or one for each of its nodes if it has fewer. The error is
/// `invalid_argument`.
[[nodiscard]] Result<std::vector<Site>> first_sites(const std::vector<Member>& members,
                                                    std::uint32_t replicas);

/// Makes the first epoch of a new cluster (lineage 1, number 1). Each partition gets its owners and
/// configuration 1. The voters are an odd number of members, at most limits::voters_most, spread
/// over the zones. The order of the input does not change the result.
///
/// Returns invalid_argument if place() or Epoch::make refuses the input.
[[nodiscard]] Result<Epoch> first_epoch(BirthInput input);

/// Chooses voters that are spread over the zones. It takes one member from each zone, in the order
/// of the zones' names, and repeats this until there are enough voters. Within a zone, members with
/// lower ids come first. The result is sorted.
///
/// Sites take turns in the same way. With three or more sites, no site gets a majority of the
/// voters, even if that means fewer voters.
[[nodiscard]] std::vector<NodeId> choose_voters(const std::vector<Member>& members);

}  // namespace coterie
