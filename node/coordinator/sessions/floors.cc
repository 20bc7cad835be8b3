#include "node/coordinator/sessions/floors.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "base/session/limits.h"
#include "node/coordinator/common/parts.h"
#include "node/coordinator/common/place_states.h"
#include "storage/records/attempt_traces.h"

namespace coterie::coordinator {

transition::Needed needed_for(Breadth breadth, const transition::Groups& groups) {
  if (breadth == Breadth::none) return {1, 1};
  if (breadth == Breadth::own_site) return groups.needed_for(SiteQuorum::local);
  if (breadth == Breadth::each_site) return groups.needed_for(SiteQuorum::each);
  const auto all = static_cast<std::uint32_t>(std::popcount(groups.readers()));
  return {all, all};
}

transition::PlaceQuorum site_majority(const transition::Groups& groups) {
  return transition::PlaceQuorum::of_write(groups, groups.needed_for(SiteQuorum::local));
}

bool meets_each_majority(const transition::Groups& groups, transition::Places answered) {
  return groups.stage == Stage::stable && !site_majority(groups).is_reached(~answered);
}

session::NodeTags tags_without(transition::Places holders, const Owners& owners,
                               const SessionStanding& standing) {
  session::NodeTags tags;
  // An owner that answers no reads cannot stand for the others.
  if ((holders & owners.groups.readers()) == 0) return tags;
  for (const std::uint8_t place : EachPlace(owners.groups.readers() & ~holders)) {
    tags.push_back(session::tag_of(owners.nodes[place], standing.ring));
  }
  // Floors with the same tags become one, whatever the order of their keys' owners is.
  std::ranges::sort(tags);
  return tags;
}

SmallVector<session::FloorDot, 2> floor_dots(const Record& record, Resolver resolver) {
  // With last write wins, a record that has seen the winner shows it or a later value.
  if (resolver == Resolver::lww && record.siblings.size() == 1) {
    const Dot& winner = record.siblings.front().dot;
    return {{winner.actor.value, winner.sequence}};
  }
  SmallVector<session::FloorDot, 2> dots;
  if (record.context.size() - count_traces(record.context) > limits::session_dots_a_floor)
    return dots;
  for (const VersionVector::Entry& entry : record.context.entries()) {
    if (!is_trace(entry)) dots.push_back({entry.first.value, entry.second});
  }
  return dots;
}

std::uint64_t floor_time(const Now& now) {
  if (!now.is_clock_agreed && !is_planted("floor trusts one clock")) return session::unknown_time;
  return milliseconds_of(now.wall);
}

session::Receipt receipt_of(const SessionStanding& standing, const Now& now, bool is_spread) {
  return {.cluster = standing.cluster,
          .epoch = standing.epoch,
          .horizon_ms = standing.lowest_horizon_ms,
          .floor = {.time_ms = floor_time(now),
                    .holders = is_spread || is_planted("minority counts as spread")
                                   ? standing.own_site
                                   : session::Holders::some_owner()}};
}

Result<Floors> Floors::decode(BytesView demand, BytesView key, BytesView context) {
  Floors floors;
  if (!demand.empty()) {
    auto decoded = session::decode_demand(demand);
    if (!decoded) return std::unexpected(decoded.error());
    floors.demand_ = *std::move(decoded);
  }
  const auto seen = decode_context(key, context);
  if (!seen) return std::unexpected(seen.error());
  floors.context_ = {.seen = with_named_writes(without_traces(seen->seen)),
                     .greatest = seen->greatest};
  return floors;
}

bool Floors::is_met(const session::Floor& floor, const Found& found) const {
  if (found.has_own_copy && floor.time_ms < standing_.horizon_ms) return true;
  return found.record != nullptr && !floor.dots.empty() &&
         std::ranges::all_of(floor.dots, [&found](const session::FloorDot& dot) {
           return found.record->context.covers(Dot{ActorId{dot.actor}, dot.sequence});
         });
}

Breadth Floors::breadth(const Found& found) const {
  if (!demand_ || is_planted("session ignores floor")) return Breadth::none;
  Breadth widest = demand_->epoch > standing_.epoch ? Breadth::own_site : Breadth::none;
  for (const session::Floor& floor : demand_->floors) {
    if (is_met(floor, found) || !floor.excused.empty()) continue;
    if (floor.holders == session::Holders::some_owner()) return Breadth::all;
    const bool is_near = floor.holders == standing_.own_site || is_planted("floor of any site");
    if (is_near && found.meets_each_majority) continue;
    widest = std::max(widest, is_near ? Breadth::own_site : Breadth::each_site);
  }
  return widest;
}

std::optional<transition::PlaceQuorum> Floors::unexcused(const Found& found,
                                                         const Owners& owners) const {
  if (!needs_unexcused(found)) return std::nullopt;
  const auto is_needed = [&](std::size_t place) {
    const std::uint64_t tag = session::tag_of(owners.nodes[place], standing_.ring);
    return std::ranges::any_of(demand_->floors, [&](const session::Floor& floor) {
      return !floor.excused.empty() && !is_met(floor, found) &&
             std::ranges::count(floor.excused, tag) == 0;
    });
  };
  const transition::Places needed = owners.places_where(is_needed) & owners.groups.readers();
  if (needed == 0) return std::nullopt;
  const auto count = static_cast<std::uint32_t>(std::popcount(needed));
  return transition::PlaceQuorum({count, count}, needed, 0);
}

bool Floors::needs_unexcused(const Found& found) const {
  if (!demand_ || is_planted("session ignores floor") || is_planted("all are excused"))
    return false;
  return std::ranges::any_of(demand_->floors, [&](const session::Floor& floor) {
    return !floor.excused.empty() && !is_met(floor, found);
  });
}

bool Floors::may_be_covered(const Found& found) const {
  if (!demand_) return true;
  return demand_->epoch <= standing_.epoch &&
         std::ranges::all_of(demand_->floors, [&](const session::Floor& floor) {
           return !floor.dots.empty() || is_met(floor, found);
         });
}

bool Floors::covers_context(const Record& record) const {
  return record.context.covers(context_.seen);
}

bool Floors::may_be_purged(const Record& record, Resolver resolver, Generation purged,
                           bool has_hints) const {
  const WallTime written{std::chrono::milliseconds(context_.greatest.wall_ms())};
  const auto margin = 2 * limits::max_clock_skew;
  if (purged.value == 0 || standing_.purged_at < written - margin) return false;
  // A purge waits for the hints of fallbacks. So only a later purge proves that none is left.
  const bool is_later =
      standing_.purged_at != WallTime::max() && standing_.purged_at > written + margin;
  if (has_hints && !is_later) return false;
  // A purge drops whole actors, and only if all owners have the same siblings.
  const auto lags = [&record](const VersionVector::Entry& entry) {
    const std::uint64_t sequence = record.context.sequence(entry.first);
    return sequence != 0 && sequence < entry.second;
  };
  const auto was_seen_deleted = [this](const Sibling& sibling) {
    return context_.seen.covers(sibling.dot) && sibling.timestamp > context_.greatest;
  };
  const auto may_be_replaced = [&](const Sibling& sibling) {
    return resolver == Resolver::lww ||
           (resolver == Resolver::siblings && context_.seen.covers(sibling.dot));
  };
  const bool is_older = greatest_timestamp(record) < context_.greatest &&
                        std::ranges::any_of(record.siblings, may_be_replaced);
  return !is_older && std::ranges::none_of(context_.seen.entries(), lags) &&
         std::ranges::none_of(record.siblings, was_seen_deleted);
}

bool Floors::knows_as_spread(const SmallVector<session::FloorDot, 2>& dots) const {
  return !dots.empty() && std::ranges::any_of(demand_->floors, [&](const session::Floor& floor) {
    return floor.holders == standing_.own_site && floor.dots == dots;
  });
}

std::string Floors::why(Breadth breadth) {
  const char* needed = "a majority of the owners";
  if (breadth == Breadth::each_site)
    needed = "a majority in each site, because it has changed sites";
  if (breadth == Breadth::all)
    needed = "all owners that may be the only ones to have what it has seen";
  return std::string("the session must not read older data, and for that it needs ") + needed;
}

}  // namespace coterie::coordinator
