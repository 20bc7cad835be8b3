#include "node/coordinator/reads/read_repair.h"

#include <algorithm>

#include "base/session/limits.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/sessions/floors.h"

namespace coterie::coordinator {
namespace {

/// Returns true if the owners' answers together are certain to include every acknowledged write.
/// Only then may the merged record replace a damaged one. A weak read may miss an acknowledged
/// write. If its result replaced a damaged record, the copy would count as complete, and a later
/// read of R owners could miss that write too.
bool may_replace_damaged(const GetState& get) {
  const int answered = std::popcount(get.settled() & get.owners.without_fallbacks());
  return answered + get.w > get.owners.readers();
}

}  // namespace

void ReadRepair::begin(Parts& parts, GetState& get, Places differing) {
  has_begun_ = true;
  differed_ = differing != 0;
  if (differed_) ++parts.counters.mismatches;
  for (const std::uint8_t owner : EachPlace(differing & get.owners.without_fallbacks())) {
    send(parts, get, owner);
  }
}

void ReadRepair::spread(const GetState& get, Instant now) {
  spreads_until_ =
      now + std::min<Duration>(limits::session_spread_timeout, (get.deadline - now) / 4);
}

bool ReadRepair::on_answer(std::uint8_t owner, Repair outcome) {
  if (repairs_[owner] != Repair::sent) return false;
  repairs_.set(owner, outcome);
  return true;
}

/// If too few owners can be repaired, the client still gets the record, which is up to date because
/// R owners were read. The repair only keeps later reads from returning an older version. A read
/// for a feed fails instead.
ReadRepair::Step ReadRepair::advance(Parts& parts, GetState& get) {
  do {
    const Places holding = holders(get);
    if (are_enough(parts, get, holding)) return Step::answer;
    // An owner has run a purge since it answered this read. Repairing that owner with the merged
    // record could bring back deleted values, so restart the read.
    if (get.generation < get.purged && differed_) return Step::restart;
    if (are_enough(parts, get, holding | awaited())) return Step::wait;
  } while (send_to_another(parts, get));
  if (awaited() != 0) return Step::wait;
  return get.is_for_feed ? Step::fail : Step::answer;
}

bool ReadRepair::send_to_another(Parts& parts, GetState& get) {
  if (get.result.record.empty()) return false;
  const Places holding = holders(get);
  const bool spreads = spreads_until_ && get.quorum.is_reached(holding);
  const Places useful =
      spreads ? site_majority(get.owners.groups).worth_asking(holding) : get.quorum.worth_asking(0);
  const Places untried = repairs_.in(Repair::none)&get.owners.without_fallbacks();
  const Places lacking = untried & ~holding & ~get.reads.in(GetState::Read::failed);
  if (const auto reader = get.first_among(lacking & useful)) {
    send(parts, get, *reader);
    return true;
  }
  // While owners change, a feed and a session also count on the owners that answer no reads.
  Places others = untried & ~get.owners.groups.readers();
  if (spreads) others &= useful;
  if (others == 0 || (!get.is_for_feed && !spreads)) return false;
  send(parts, get, *EachPlace(others));
  return true;
}

void ReadRepair::send_to_rest(Parts& parts, GetState& get) {
  if (get.result.record.empty()) return;
  Places due = get.maybe_bare | get.reads.in(GetState::Read::answered);
  if (differed_) due |= ~get.reads.in(GetState::Read::failed);
  due &= get.owners.without_fallbacks() & repairs_.in(Repair::none);
  for (const std::uint8_t owner : EachPlace(due & ~holders(get))) send(parts, get, owner);
}

Places ReadRepair::holders(const GetState& get) const {
  // Read repair never writes to a fallback, so do not expect a fallback to hold the merged result.
  // It is enough that the result includes the fallback's record.
  const Places lacking = get.differing() & get.owners.without_fallbacks();
  return repairs_.in(Repair::done) | (get.settled() & ~lacking);
}

/// While owners change, the result of a read for a feed must be on as many new owners as a write.
/// Otherwise a read after the change could return an older version.
bool ReadRepair::are_enough(const Parts& parts, const GetState& get, Places holding) const {
  if (!get.quorum.is_reached(holding)) return false;
  const transition::Groups& groups = get.owners.groups;
  if (spreads_until_ && !site_majority(groups).is_reached(holding)) return false;
  if (!get.is_for_feed || groups.stage == Stage::stable) return true;
  const Needed w = holders_for_feed(parts.outbox.quorums(get.bucket), get.owners);
  return get.result.record.empty() || PlaceQuorum::of_write(groups, w).is_reached(holding);
}

void ReadRepair::send(Parts& parts, GetState& get, std::uint8_t owner) {
  ++(spreads_until_ && !differed_ ? parts.counters.spread : parts.counters.repairs);
  const bool may_replace = may_replace_damaged(get);
  const bool is_self = owner == get.owners.self;
  if (is_self && !may_replace && get.reads[owner] != GetState::Read::answered) {
    return repairs_.set(owner, Repair::failed);
  }
  const ReadPlan::Mending mending{.key = get.key,
                                  .record = get.result.record,
                                  .generation = get.generation,
                                  .may_replace_damaged = may_replace};
  repairs_.set(owner, get.mend(parts, get, mending, get.tag(Purpose::repair, owner)));
  if (!is_self && repairs_[owner] == Repair::sent) get.count(parts, owner);
}

}  // namespace coterie::coordinator
