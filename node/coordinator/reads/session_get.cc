#include "node/coordinator/reads/session_get.h"

#include <algorithm>

#include "node/coordinator/common/asked_quorum.h"

namespace coterie::coordinator {

void SessionGet::read_standing(LocalReplica& local, const GetState& get, Instant now) {
  const auto session_at = floors_.is_session() ? std::optional(now) : std::nullopt;
  floors_.set_standing(local.standing(get.partition, get.key, session_at));
}

SessionGet::Step SessionGet::next_step(const GetState& get) const {
  const Owners& owners = get.owners;
  const Record record = get.result.decoded();
  const Places settled = get.settled();
  const Floors::Found found{.record = &record,
                            .has_own_copy = (settled & only(owners.self)) != 0,
                            .meets_each_majority = meets_each_majority(owners.groups, settled)};
  Breadth breadth = floors_.breadth(found);
  const Needed needed = needed_for(breadth, owners.groups);
  PlaceQuorum quorum =
      PlaceQuorum::of_read(owners.groups, needed.of_readers(owners.groups.stage), needed.sites);
  bool is_session_met = breadth == Breadth::none || quorum.is_reached(settled);
  if (const auto named = is_session_met ? floors_.unexcused(found, owners) : std::nullopt) {
    quorum = *named;
    breadth = Breadth::all;
    is_session_met = quorum.is_reached(settled);
  }
  if (is_session_met) {
    if (floors_.covers_context(record)) return {.is_new_enough = true};
    // The context may come from a weak request, whose version only one owner has.
    quorum = PlaceQuorum::of_read(owners.groups, owners.readers());
    if (quorum.is_reached(settled) &&
        floors_.may_be_purged(record, get.resolver, get.purged, has_hints_)) {
      return {.is_new_enough = true};
    }
  }
  const Places hoped_for = get.hoped_for();
  const Places idle = get.reads.in(GetState::Read::idle);
  if (!quorum.is_reached(settled)) {
    if (quorum.is_reached(hoped_for)) return {};
    if (const auto owner = get.first_among(idle & quorum.worth_asking(hoped_for)))
      return {.ask = owner};
  }
  // If too few owners are left, one of them may still have a record that is new enough.
  if (is_session_met || floors_.may_be_covered(found)) {
    if (const auto owner = get.first_among(idle)) return {.ask = owner};
    if ((hoped_for & owners.all() & ~settled) != 0) return {};
  }
  std::string why = is_session_met
                        ? "no owner that answers has the version of the request's context"
                        : Floors::why(breadth);
  why += "; " + count_in_words(owners, hoped_for) + " answered";
  return {.failure = get.last_error.empty() ? why : why + ": " + get.last_error};
}

/// Returns true if the session must remember the result, because some owner may lack it.
bool SessionGet::needs_floor(const GetState& get) const {
  if (!floors_.is_session() || get.result.record.empty()) return false;
  return !floors_.standing().is_everywhere || !get.is_own_copy_current();
}

/// Returns true if a majority in this node's site is known to hold the result.
bool SessionGet::is_spread(const Parts& parts, const GetState& get, const Record& record,
                           Places holders) const {
  return site_majority(get.owners.groups).is_reached(holders) ||
         parts.spread.has(get.key, get.result.digest) ||
         floors_.knows_as_spread(floor_dots(record, get.resolver));
}

bool SessionGet::wants_spread(const Parts& parts, const GetState& get, Places holders) const {
  return needs_floor(get) && !is_spread(parts, get, get.result.decoded(), holders);
}

Bytes SessionGet::receipt(Parts& parts, const GetState& get, const Record& record, Places holders,
                          const Now& now) const {
  const bool has_floor = needs_floor(get);
  session::Receipt out =
      receipt_of(floors_.standing(), now, has_floor && is_spread(parts, get, record, holders));
  out.is_everywhere = !has_floor;
  out.supersedes = true;
  if (has_floor) out.floor.dots = floor_dots(record, get.resolver);
  if (!out.floor.dots.empty() && out.floor.holders == session::Holders::some_owner()) {
    out.floor.excused = tags_without(holders, get.owners, floors_.standing());
  }
  // What only the session claims to know must not reach other sessions.
  if (has_floor && site_majority(get.owners.groups).is_reached(holders)) {
    parts.spread.add(get.key, get.result.digest);
  }
  return encode(out);
}

}  // namespace coterie::coordinator
