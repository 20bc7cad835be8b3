#include "ring/plan/quorum_steps.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "ring/bucket_kinds.h"
#include "ring/transition/place_quorum.h"
#include "ring/transition/resize.h"

namespace coterie::plan {
namespace {

using transition::Groups;
using transition::PlaceQuorum;
using transition::Places;

constexpr std::array all_steps = {QuorumStep::before, QuorumStep::open, QuorumStep::cut_over,
                                  QuorumStep::finished, QuorumStep::aborting};

/// What is needed to tell whether a partition can reach its quorums: its old owners, its new
/// owners, and which of them are lost. Each is a bit set, in which bit i stands for the partition's
/// i-th owner. Partitions with the same Shape are counted together.
struct Shape {
  Places old_owners = 0;
  Places new_owners = 0;  // the set of owners after the change; empty if they stay the same
  Places lost = 0;
  Places without_votes = 0;
  // If the partition is part of an earlier change that is still in progress, the stage of that
  // change.
  Stage other = Stage::stable;
  transition::SiteGroups old_sites = {};
  transition::SiteGroups new_sites = {};

  auto operator<=>(const Shape&) const = default;
  [[nodiscard]] Groups groups() const {
    return {.old_owners = old_owners,
            .new_owners = new_owners,
            .old_sites = old_sites,
            .new_sites = new_sites};
  }
};

using Numbers = transition::Quorums;

/// Returns the groups of owners whose answers count at the given step of a change of owners. `open`
/// supplies the old and new owners; its stage is ignored.
Groups groups_at(QuorumStep step, const Groups& open) {
  const Groups stable{
      .stage = Stage::stable, .old_owners = open.old_owners, .old_sites = open.old_sites};
  if (open.new_owners == 0) return stable;
  Groups out = open;
  switch (step) {
    case QuorumStep::before:
      return stable;
    case QuorumStep::open:
      out.stage = Stage::open;
      return out;
    case QuorumStep::cut_over:
      out.stage = Stage::cut_over;
      return out;
    case QuorumStep::finished:
      return {.stage = Stage::stable, .old_owners = open.new_owners, .old_sites = open.new_sites};
    case QuorumStep::aborting:
      out.stage = Stage::aborting;
      return out;
  }
  return stable;
}

struct RequestQuorums {
  PlaceQuorum write;
  PlaceQuorum read;
};

/// Returns the read and write quorums at one step of a change. `numbers` are the bucket's R and W
/// before the change.
RequestQuorums quorums_at(QuorumStep step, const Groups& open, Numbers numbers) {
  const auto from = static_cast<std::uint32_t>(std::popcount(open.old_owners));
  const auto to = static_cast<std::uint32_t>(std::popcount(open.new_owners));
  const Numbers after = to == 0 ? numbers : transition::resized(numbers, {from, to});
  if (step == QuorumStep::finished) numbers = after;
  const Groups groups = groups_at(step, open);
  return {.write = PlaceQuorum::of_write(groups, {numbers.w, after.w, numbers.w_sites}),
          .read = PlaceQuorum::of_read(groups, step == QuorumStep::cut_over ? after.r : numbers.r,
                                       numbers.r_sites)};
}

/// A write made at `step` of a change of owners must be visible to later reads. Returns the steps
/// whose read quorums must overlap that write's quorum.
std::vector<QuorumStep> readers_of(QuorumStep step) {
  switch (step) {
    case QuorumStep::before:
      return {QuorumStep::before, QuorumStep::open};
    case QuorumStep::open:
      return {QuorumStep::open, QuorumStep::cut_over, QuorumStep::aborting};
    case QuorumStep::cut_over:
      return {QuorumStep::cut_over, QuorumStep::finished};
    case QuorumStep::finished:
      return {QuorumStep::finished};
    case QuorumStep::aborting:
      return {QuorumStep::aborting, QuorumStep::before};
  }
  return {};
}

/// Returns true if each write quorum shares an owner with each read quorum. Tries every set of
/// owners.
bool meet(const PlaceQuorum& write, const PlaceQuorum& read, Places all) {
  const Places sets = Places{1} << std::bit_width(all);
  for (Places wrote = 0; wrote < sets; ++wrote) {
    if (write.is_reached(wrote) && read.is_reached(all & ~wrote)) return false;
  }
  return true;
}

/// Returns the steps at which a partition may be while the planned change of owners is at `step`.
/// Usually that is just `step`. But if an earlier change is still moving the partition, several
/// steps are possible, because that change may advance or be aborted at any time.
std::vector<QuorumStep> steps_of(const Shape& shape, QuorumStep step) {
  switch (shape.other) {
    case Stage::stable:
      return {step};
    case Stage::open:
      return {QuorumStep::open, QuorumStep::cut_over, QuorumStep::finished, QuorumStep::aborting,
              QuorumStep::before};
    case Stage::cut_over:
      return {QuorumStep::cut_over, QuorumStep::finished};
    case Stage::aborting:
      return {QuorumStep::aborting, QuorumStep::before};
  }
  return {step};
}

bool all_meet(const Shape& shape, QuorumStep step, const std::set<Numbers>& numbers) {
  return std::ranges::all_of(steps_of(shape, step), [&](QuorumStep at) {
    return std::ranges::all_of(numbers, [&](const Numbers& of_bucket) {
      return reads_meet_writes(at, shape.groups(), of_bucket.r, of_bucket.w);
    });
  });
}

/// Whether a partition is writable and readable at one step of a change, and how many more node
/// failures it can tolerate.
struct Reach {
  bool is_written = true;
  bool is_read = true;
  std::uint32_t spare = 0;
};

void look_at(Reach& out, const Shape& shape, QuorumStep step, const std::set<Numbers>& numbers) {
  for (const Numbers& of_bucket : numbers) {
    const auto [write, read] = quorums_at(step, shape.groups(), of_bucket);
    out.is_written = out.is_written && write.is_reachable_without(shape.lost);
    out.is_read = out.is_read && read.is_reachable_without(shape.lost);
    const int spare = std::min(write.spare(~shape.lost), read.spare(~shape.lost));
    out.spare = std::min(out.spare, static_cast<std::uint32_t>(std::max(spare, 0)));
  }
}

void count(StepQuorums& out, const Shape& shape, std::uint32_t partitions,
           const std::set<Numbers>& numbers) {
  Reach reach{.spare = out.may_fail};
  for (const QuorumStep step : steps_of(shape, out.step)) look_at(reach, shape, step, numbers);
  const bool is_fenced =
      out.step != QuorumStep::before && shape.new_owners != 0 && shape.other == Stage::stable;
  if (shape.without_votes != 0 && !is_fenced) {
    Shape voters = shape;
    voters.lost |= shape.without_votes;
    const auto majority = static_cast<std::uint32_t>(std::popcount(shape.old_owners)) / 2 + 1;
    for (const QuorumStep step : steps_of(shape, out.step)) {
      look_at(reach, voters, step, {Numbers{majority, majority}});
    }
  }
  if (!reach.is_written) out.without_writes += partitions;
  if (!reach.is_read) out.without_reads += partitions;
  out.may_fail = std::min(out.may_fail, reach.spare);
}

Shape shape_of(const Epoch& next, PartitionId partition, std::span<const NodeId> lost,
               const MarkedCopies& unsure, const MarkedCopies& without_votes) {
  const Groups groups = transition::groups_of(next.at(partition));
  Shape out{.old_owners = groups.old_owners,
            .new_owners = groups.new_owners,
            .old_sites = groups.old_sites,
            .new_sites = groups.new_sites};
  const Change* change = next.change(partition);
  if (change != nullptr && change->id != next.number().number) out.other = change->stage;
  const auto targets = next.holders(partition);
  for (std::size_t place = 0; place < targets.size(); ++place) {
    const NodeId target = targets[place];
    const bool is_lost = std::ranges::count(lost, target) != 0 ||
                         is_marked(unsure, target, partition, next.partitions());
    if (is_lost) out.lost |= Places{1} << place;
    if (is_marked(without_votes, target, partition, next.partitions())) {
      out.without_votes |= Places{1} << place;
    }
  }
  return out;
}

/// Returns all pairs of R and W that requests may be using. These are each bucket's current pair,
/// and also its lowest pair, which nodes with an older epoch may still use. Without buckets,
/// returns the usual setting: a majority for both.
std::set<Numbers> numbers_of(const Epoch& epoch) {
  std::set<Numbers> out;
  for (const Bucket& bucket : epoch.buckets()) {
    out.insert({bucket.r, bucket.w});
    out.insert({bucket.lowest_r(), bucket.lowest_w()});
  }
  const auto majority = epoch.replicas() / 2 + 1;
  if (out.empty()) out.insert({majority, majority});
  // Local quorums must hold in all sites.
  if (has_site_quorums(epoch.buckets())) {
    out.insert({majority, majority, SiteQuorum::each, SiteQuorum::each});
  }
  return out;
}

/// Returns true if all partitions keep a majority of their copies at `step` without the site.
bool survives(const Epoch& next, const std::map<Shape, std::uint32_t>& shapes, QuorumStep step,
              const std::string& site) {
  const auto places = [&site](std::span<const Site> sites, const transition::SiteGroups& groups) {
    const auto at = std::ranges::find(sites, site, &Site::name) - sites.begin();
    return at < groups.count ? groups.owners[static_cast<std::size_t>(at)] : Places{0};
  };
  const auto majority = next.replicas() / 2 + 1;
  Reach reach;
  for (const auto& [whole, partitions] : shapes) {
    Shape shape = whole;
    shape.lost |= places(next.sites(), shape.old_sites) | places(next.new_sites(), shape.new_sites);
    for (const QuorumStep at : steps_of(shape, step))
      look_at(reach, shape, at, {Numbers{majority, majority}});
  }
  return reach.is_written && reach.is_read;
}

std::vector<std::string> sites_to_spare(const Epoch& next,
                                        const std::map<Shape, std::uint32_t>& shapes,
                                        QuorumStep step) {
  std::set<std::string> out;
  if (step != QuorumStep::finished) {
    for (const Site& site : next.sites()) out.insert(site.name);
  }
  if (step != QuorumStep::before) {
    for (const Site& site : next.new_sites()) out.insert(site.name);
  }
  std::erase_if(out, [&](const std::string& site) { return !survives(next, shapes, step, site); });
  return {out.begin(), out.end()};
}

}  // namespace

std::string_view name(QuorumStep step) {
  switch (step) {
    case QuorumStep::before:
      return "before";
    case QuorumStep::open:
      return "open";
    case QuorumStep::cut_over:
      return "cut-over";
    case QuorumStep::finished:
      return "finished";
    case QuorumStep::aborting:
      return "aborting";
  }
  return "";
}

bool reads_meet_writes(QuorumStep step, const Groups& open, std::uint32_t r, std::uint32_t w) {
  const auto write = quorums_at(step, open, {r, w}).write;
  return std::ranges::all_of(readers_of(step), [&](QuorumStep reader) {
    const auto read = quorums_at(reader, open, {r, w}).read;
    return meet(write, read, open.old_owners | open.new_owners);
  });
}

std::vector<StepQuorums> quorum_steps(const Plan& plan, std::span<const NodeId> lost,
                                      const MarkedCopies& unsure,
                                      const MarkedCopies& without_votes) {
  std::map<Shape, std::uint32_t> shapes;
  for (std::uint32_t partition = 0; partition < plan.next.partitions(); ++partition) {
    ++shapes[shape_of(plan.next, PartitionId{partition}, lost, unsure, without_votes)];
  }
  const auto numbers = numbers_of(plan.next);
  // Caches whether read and write quorums overlap (all_meet()). That does not depend on which nodes
  // have failed, so many partitions have the same result.
  std::map<std::tuple<QuorumStep, Places, Places, Stage>, bool> met;
  std::vector<StepQuorums> out;
  for (const QuorumStep step : all_steps) {
    if (plan.handovers.empty() && step != QuorumStep::before) continue;
    StepQuorums of{.step = step,
                   .may_fail = std::max(plan.next.replicas(), plan.next.new_replicas())};
    for (const auto& [shape, partitions] : shapes) {
      count(of, shape, partitions, numbers);
      const auto [known, is_new] =
          met.try_emplace({step, shape.old_owners, shape.new_owners, shape.other}, true);
      if (is_new) known->second = all_meet(shape, step, numbers);
      if (!known->second) of.not_met += partitions;
    }
    of.sites_that_may_fail = sites_to_spare(plan.next, shapes, step);
    out.push_back(std::move(of));
  }
  return out;
}

}  // namespace coterie::plan
