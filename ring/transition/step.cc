#include "ring/transition/step.h"

#include <algorithm>
#include "base/planted.h"

namespace coterie::transition {
namespace {

bool has(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::count(nodes, node) != 0;
}

/// Returns how many more owners in `group` need a fence, and appends the owners that have none to
/// `unfenced`.
std::size_t lacking(std::span<const NodeId> group, const Evidence& evidence, std::size_t needed,
                    std::vector<NodeId>& unfenced) {
  const bool trusts_removal = !evidence.may_removed_run || is_planted("removed counts as fenced");
  std::size_t fenced = 0;
  std::size_t awaited = 0;
  for (const NodeId owner : group) {
    if (has(evidence.fenced, owner)) {
      ++fenced;
    } else if (has(evidence.removed, owner)) {
      if (trusts_removal) ++fenced;
    } else {
      ++awaited;
      if (!has(unfenced, owner)) unfenced.push_back(owner);
    }
  }
  return fenced >= needed ? 0 : std::min(needed - fenced, awaited);
}

/// Returns how many more owners need a fence, so that no site has a majority of owners without one.
std::size_t lacking_in_sites(std::span<const NodeId> group, std::span<const Site> sites,
                             const Evidence& evidence, std::vector<NodeId>& unfenced) {
  std::size_t out = 0;
  for (const auto site : by_site(group, sites)) {
    if (is_planted("fences of any site")) continue;
    out += lacking(site, evidence, meeting_majority(site.size()), unfenced);
  }
  return out;
}

void require_coverage(const Configuration& configuration, const Evidence& evidence,
                      SmallestQuorums smallest, Missing& out) {
  for (const NodeId owner : receivers(configuration)) {
    std::vector<NodeId> sources;
    for (const auto& coverage : evidence.covered) {
      if (coverage.new_owner == owner) sources.push_back(coverage.source);
    }
    if (!is_covered(configuration, owner, sources, evidence.removed, smallest))
      out.uncovered.push_back(owner);
  }
}

void require_fences(const Configuration& configuration, const Evidence& evidence,
                    SmallestQuorums smallest, Missing& out) {
  if (!is_planted("skipped fence")) {
    const auto needed = fences_needed(configuration.old_owners.size(), smallest);
    out.old_fences = std::max(lacking(configuration.old_owners, evidence, needed, out.unfenced),
                              lacking_in_sites(configuration.old_owners, configuration.old_sites,
                                               evidence, out.unfenced));
  }
  // An aborted resize does not wait for fences of the new owners, because their failure may be the
  // reason for the abort. This is safe: before a cut-over, every request also needs a quorum of the
  // old owners, so their fences are enough.
  if (configuration.is_resizing() && configuration.stage == Stage::aborting) return;
  const auto of_new =
      fences_needed(configuration.new_owners.size(), {.r = smallest.new_r, .w = smallest.new_w});
  out.new_fences = std::max(
      lacking(configuration.new_owners, evidence, of_new, out.unfenced),
      lacking_in_sites(configuration.new_owners, configuration.new_sites, evidence, out.unfenced));
}

}  // namespace

Stage stage_before(Step step) {
  switch (step) {
    case Step::cut_over:
    case Step::abort:
      return Stage::open;
    case Step::finish:
      return Stage::cut_over;
    case Step::end_abort:
      return Stage::aborting;
  }
  return Stage::stable;
}

std::size_t fences_needed(std::size_t replicas, SmallestQuorums smallest) {
  if (is_planted("fences by w")) return replicas - smallest.w + 1;
  return replicas - std::min(smallest.r, smallest.w) + 1;
}

Missing missing_for(Step step, const Configuration& configuration, const Evidence& evidence,
                    SmallestQuorums smallest) {
  Missing out;
  if (configuration.stage != stage_before(step)) {
    out.is_wrong_stage = true;
    return out;
  }
  switch (step) {
    case Step::abort:
      break;
    case Step::cut_over:
      require_coverage(configuration, evidence, smallest, out);
      break;
    case Step::finish:
    case Step::end_abort:
      require_fences(configuration, evidence, smallest, out);
      break;
  }
  return out;
}

}  // namespace coterie::transition
