#include "ring/transition/sources.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/check.h"
#include "base/planted.h"

namespace coterie::transition {
namespace {

/// Returns the nodes of `all` that are not in `others`, sorted by id.
std::vector<NodeId> without(std::span<const NodeId> all, std::span<const NodeId> others) {
  std::vector<NodeId> out;
  for (const NodeId node : all) {
    if (std::ranges::count(others, node) == 0) out.push_back(node);
  }
  std::ranges::sort(out);
  return out;
}

/// Returns true if `covered` has `wanted` of the owners in `group`, or all that are not `removed`.
bool covers(std::span<const NodeId> group, std::size_t wanted, std::span<const NodeId> covered,
            std::span<const NodeId> removed) {
  const std::size_t sources = group.size() - without(group, covered).size();
  return sources >= std::min(wanted, without(group, removed).size());
}

/// Returns the old owners of the sites whose local writes may be missing from `covered`.
std::vector<NodeId> in_uncovered_sites(const Configuration& configuration,
                                       std::span<const NodeId> covered,
                                       std::span<const NodeId> removed) {
  std::vector<NodeId> out;
  for (const auto site : by_site(configuration.old_owners, configuration.old_sites)) {
    if (is_planted("sources of any site")) continue;
    if (covers(site, meeting_majority(site.size()), covered, removed)) continue;
    out.insert(out.end(), site.begin(), site.end());
  }
  return out;
}

/// Returns the old and the new owners in the site of `new_owner`, as a change without sites.
Configuration within_site(const Configuration& configuration, NodeId new_owner) {
  const auto old_owners = by_site(configuration.old_owners, configuration.old_sites);
  const auto new_owners = by_site(configuration.new_owners, configuration.new_sites);
  for (std::size_t i = 0; i < new_owners.size(); ++i) {
    if (std::ranges::count(new_owners[i], new_owner) == 0) continue;
    const auto& sites = configuration.old_sites;
    const auto before = std::ranges::find(sites, configuration.new_sites[i].name, &Site::name);
    if (before == sites.end()) break;
    return {.stage = configuration.stage,
            .old_owners = old_owners[static_cast<std::size_t>(before - sites.begin())],
            .new_owners = new_owners[i]};
  }
  return {.stage = configuration.stage};
}

}  // namespace

std::vector<NodeId> gained(const Configuration& configuration) {
  return without(configuration.new_owners, configuration.old_owners);
}

std::vector<NodeId> receivers(const Configuration& configuration) {
  return configuration.is_resizing() ? without(configuration.new_owners, {})
                                     : gained(configuration);
}

std::optional<NodeId> displaced_by(const Configuration& configuration, NodeId new_owner) {
  return configuration.is_resizing() ? std::nullopt : first_source(configuration, new_owner);
}

std::optional<NodeId> first_source(const Configuration& configuration, NodeId receiver) {
  if (!configuration.new_sites.empty() && !is_planted("source by id")) {
    return first_source(within_site(configuration, receiver), receiver);
  }
  const auto arriving = receivers(configuration);
  const auto leaving = without(configuration.old_owners, configuration.new_owners);
  const auto place = std::ranges::find(arriving, receiver);
  if (place == arriving.end() || leaving.empty()) return std::nullopt;
  return leaving[static_cast<std::size_t>(place - arriving.begin()) % leaving.size()];
}

std::vector<NodeId> sources_in_order(const Configuration& configuration, NodeId receiver,
                                     std::span<const NodeId> covered,
                                     std::span<const NodeId> removed) {
  std::vector<NodeId> out(configuration.old_owners.begin(), configuration.old_owners.end());
  const auto needed = in_uncovered_sites(configuration, covered, removed);
  const auto near = within_site(configuration, receiver).old_owners;
  std::ranges::stable_sort(out, {}, [&](NodeId owner) {
    return std::pair(std::ranges::count(needed, owner) == 0, std::ranges::count(near, owner) == 0);
  });
  return out;
}

bool may_serve_stream(ConfigurationNumber fenced, ConfigurationNumber opened) {
  return fenced >= opened || is_planted("unfenced source");
}

bool is_covered(const Configuration& configuration, NodeId new_owner,
                std::span<const NodeId> covered, std::span<const NodeId> removed,
                SmallestQuorums smallest) {
  if (!configuration.is_resizing()) {
    if (std::ranges::count(configuration.old_owners, new_owner) != 0) return true;
    const auto displaced = displaced_by(configuration, new_owner);
    check(displaced.has_value(), "a gained owner displaces one");
    if (std::ranges::count(covered, *displaced) != 0) return true;
  }
  const auto owners = configuration.old_owners;
  if (is_planted("arbitrary source")) return covers(owners, 1, covered, {});
  return covers(owners, owners.size() - smallest.w + 1, covered, removed) &&
         in_uncovered_sites(configuration, covered, removed).empty();
}

}  // namespace coterie::transition
