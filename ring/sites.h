#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "ring/epoch.h"
#include "ring/placement/placement.h"
#include "ring/site.h"

/// Rings that span several sites (docs/internals/sites.md).
namespace coterie {

/// Returns true if the epoch has sites, a witness, or a bucket with the quorum `local` or `each`.
/// Older builds refuse such an epoch.
[[nodiscard]] bool uses_sites(const EpochContents& contents);

/// Reads a list such as "east=3 west=3", with spaces or commas. The error is `invalid_argument`.
[[nodiscard]] Result<std::vector<Site>> parse_sites(std::string_view text);
/// Returns a text that parse_sites() reads.
[[nodiscard]] std::string text_of(std::span<const Site> sites);
/// Checks the names and the numbers of copies. The error is `invalid_argument`.
[[nodiscard]] Result<void> check_sites(std::span<const Site> sites);
[[nodiscard]] Result<void> check_site_name(std::string_view name);

[[nodiscard]] std::uint32_t copies_in(std::span<const Site> sites);
[[nodiscard]] bool has_site(std::span<const Site> sites, std::string_view name);
/// Returns true if both nodes are members, and are in different sites.
[[nodiscard]] bool are_apart(const Epoch& epoch, NodeId one, NodeId other);
/// Returns the partition's old and new owners in the site of `owner`, beginning with `owner`.
[[nodiscard]] std::vector<NodeId> holders_beside(const Epoch& epoch, PartitionId partition,
                                                 NodeId owner);
/// Returns how many owners hold an acknowledged write of the bucket at least.
[[nodiscard]] std::uint32_t fewest_holders(const EpochContents& epoch, const Bucket& bucket);

/// The owners of all partitions, one partition after the other, and the sites that divide them.
struct Ownership {
  std::span<const NodeId> owners;
  std::uint32_t replicas = 0;
  std::span<const Site> sites = {};
};

/// The part of a ring that lies in one site. Each part is balanced on its own.
struct SitePart {
  std::vector<PlacementNode> nodes;  ///< without witnesses
  std::uint32_t replicas = 0;
  std::vector<NodeId> owners;
};

/// Returns a part for each site. A ring without sites is one part.
[[nodiscard]] std::vector<SitePart> split_by_site(std::span<const Member> members,
                                                  const Ownership& ring);

struct SitesInput {
  std::span<const Member> members;
  std::uint32_t partitions = 0;
  std::uint32_t replicas = 0;
  std::span<const Site> sites;  ///< empty for a ring without sites
  Ownership previous = {};      ///< without owners for the first placement
  std::vector<std::uint32_t> fixed = {};
};

/// Runs place() for each site, and returns the owners of all partitions. Errors: those of place().
[[nodiscard]] Result<std::vector<NodeId>> place_in_sites(const SitesInput& input);

/// Returns the site of a member, or an empty text if the ring neither has sites nor is getting any.
[[nodiscard]] std::string_view site_in_ring(const Epoch& epoch, NodeId node);

}  // namespace coterie
