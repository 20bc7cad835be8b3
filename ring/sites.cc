#include "ring/sites.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "base/limits.h"
#include "ring/bucket_kinds.h"
#include "ring/node_names.h"
#include "ring/tilts.h"

namespace coterie {
namespace {

std::unexpected<Error> wrong_sites(std::string why) {
  return fail(ErrorCode::invalid_argument, std::move(why));
}

/// Returns the members that hold data in a site. An empty name stands for the whole ring.
std::vector<PlacementNode> nodes_in(std::span<const Member> members, std::string_view site) {
  std::vector<Member> holders;
  for (const Member& member : members) {
    if (!member.is_witness && (site.empty() || member.site == site)) holders.push_back(member);
  }
  return placement_nodes(holders);
}

/// Returns the owners that a site has in `ring`, without its nodes. A ring without sites is
/// returned whole.
SitePart owners_in(const Ownership& ring, std::string_view site) {
  if (ring.sites.empty()) {
    return {.replicas = ring.replicas, .owners = {ring.owners.begin(), ring.owners.end()}};
  }
  const auto found = std::ranges::find(ring.sites, site, &Site::name);
  if (found == ring.sites.end()) return {};
  SitePart out{.replicas = found->copies};
  for (std::size_t first = copies_in({ring.sites.begin(), found}); first < ring.owners.size();
       first += ring.replicas) {
    const auto owners = ring.owners.subspan(first, found->copies);
    out.owners.insert(out.owners.end(), owners.begin(), owners.end());
  }
  return out;
}

std::vector<Site> sites_or_whole(std::span<const Site> sites, std::uint32_t replicas) {
  if (sites.empty()) return {{.name = "", .copies = replicas}};
  return {sites.begin(), sites.end()};
}

Result<Placement> place_in(const Site& site, const SitesInput& input) {
  SitePart before = owners_in(input.previous, site.name);
  PlacementInput wanted{.nodes = nodes_in(input.members, site.name),
                        .partitions = input.partitions,
                        .replicas = site.copies,
                        .previous_owners = std::move(before.owners),
                        .fixed = input.fixed,
                        .previous_replicas = before.replicas,
                        .keeps_order = is_tilted(input.members) && before.replicas == site.copies};
  if (site.name.empty() || !input.previous.sites.empty()) return place(wanted);
  // A ring gets its first sites. A site that has none of the owners so far is placed afresh.
  const std::set<NodeId> owners(wanted.previous_owners.begin(), wanted.previous_owners.end());
  const auto owns = [&owners](const PlacementNode& node) { return owners.contains(node.id); };
  if (std::ranges::none_of(wanted.nodes, owns)) wanted.previous_owners.clear();
  return place(wanted);
}

}  // namespace

bool uses_sites(const EpochContents& contents) {
  const auto is_special = [](const Member& one) { return one.is_witness || !one.site.empty(); };
  return has_site_quorums(contents.buckets) || std::ranges::any_of(contents.members, is_special);
}

Result<std::vector<Site>> parse_sites(std::string_view text) {
  std::vector<Site> out;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find_first_of(" ,"));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    if (word.empty()) continue;
    const std::size_t sign = std::min(word.find('='), word.size() - 1);
    Site site{.name = std::string(word.substr(0, sign))};
    const auto [end, error] = std::from_chars(word.begin() + sign + 1, word.end(), site.copies);
    if (error != std::errc{} || end != word.end() || site.copies == 0) {
      return wrong_sites("write each site with a number from 1 on, such as east=3");
    }
    if (auto fine = check_site_name(site.name); !fine) return std::unexpected(fine.error());
    if (has_site(out, site.name)) return wrong_sites("site " + site.name + " is named twice");
    out.push_back(std::move(site));
  }
  if (out.empty()) return wrong_sites("name at least one site, such as east=3");
  return out;
}

std::string text_of(std::span<const Site> sites) {
  std::string out;
  for (const Site& site : sites) {
    out += (out.empty() ? "" : " ") + site.name + "=" + std::to_string(site.copies);
  }
  return out;
}

Result<void> check_site_name(std::string_view name) {
  if (is_node_name(name)) return {};
  return wrong_sites(
      "a site's name is 1 to " + std::to_string(node_name_bytes) +
      " letters, digits, dots, hyphens and underscores, with a letter or digit first");
}

Result<void> check_sites(std::span<const Site> sites) {
  if (sites.size() > limits::sites_most) {
    return wrong_sites("at most " + std::to_string(limits::sites_most) + " sites can hold copies");
  }
  for (const Site& site : sites) {
    if (auto fine = check_site_name(site.name); !fine) return fine;
    if (std::ranges::count(sites, site.name, &Site::name) > 1) {
      return wrong_sites("site " + site.name + " is named twice");
    }
    if (site.copies == 0 || site.copies > limits::replicas_most) {
      return wrong_sites("a site holds 1 to " + std::to_string(limits::replicas_most) + " copies");
    }
  }
  if (copies_in(sites) <= limits::copies_most) return {};
  return wrong_sites(text_of(sites) + " are " + std::to_string(copies_in(sites)) +
                     " copies; all sites together hold at most " +
                     std::to_string(limits::copies_most));
}

std::uint32_t copies_in(std::span<const Site> sites) {
  std::uint32_t out = 0;
  for (const Site& site : sites) out += site.copies;
  return out;
}

bool has_site(std::span<const Site> sites, std::string_view name) {
  return std::ranges::find(sites, name, &Site::name) != sites.end();
}

bool are_apart(const Epoch& epoch, NodeId one, NodeId other) {
  if (epoch.sites().size() < 2 && epoch.new_sites().size() < 2) return false;
  const Member* first = epoch.member(one);
  const Member* second = epoch.member(other);
  return first != nullptr && second != nullptr && first->site != second->site;
}

std::vector<NodeId> holders_beside(const Epoch& epoch, PartitionId partition, NodeId owner) {
  std::vector<NodeId> out = {owner};
  for (const NodeId holder : epoch.holders(partition)) {
    if (holder != owner && !are_apart(epoch, owner, holder)) out.push_back(holder);
  }
  return out;
}

std::uint32_t fewest_holders(const EpochContents& epoch, const Bucket& bucket) {
  if (bucket.w_sites != SiteQuorum::local || epoch.sites.empty()) return bucket.lowest_w();
  return std::min(bucket.lowest_w(),
                  std::ranges::min(epoch.sites, {}, &Site::copies).copies / 2 + 1);
}

std::vector<SitePart> split_by_site(std::span<const Member> members, const Ownership& ring) {
  std::vector<SitePart> out;
  for (const Site& site : sites_or_whole(ring.sites, ring.replicas)) {
    out.push_back(owners_in(ring, site.name));
    out.back().nodes = nodes_in(members, site.name);
  }
  return out;
}

Result<std::vector<NodeId>> place_in_sites(const SitesInput& input) {
  std::vector<std::pair<std::uint32_t, std::vector<NodeId>>> parts;
  for (const Site& site : sites_or_whole(input.sites, input.replicas)) {
    auto placed = place_in(site, input);
    if (!placed) return std::unexpected(std::move(placed.error()));
    parts.emplace_back(site.copies, std::move(placed->owners));
  }
  std::vector<NodeId> out;
  for (std::size_t partition = 0; partition < input.partitions; ++partition) {
    for (const auto& [copies, owners] : parts) {
      const auto own = std::span(owners).subspan(partition * copies, copies);
      out.insert(out.end(), own.begin(), own.end());
    }
  }
  return out;
}

std::string_view site_in_ring(const Epoch& epoch, NodeId node) {
  const Member* member = epoch.member(node);
  if (member == nullptr || (epoch.sites().empty() && epoch.new_sites().empty())) return {};
  return member->site;
}

}  // namespace coterie
