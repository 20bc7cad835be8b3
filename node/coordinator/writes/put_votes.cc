#include "node/coordinator/writes/put_votes.h"

#include <bit>

namespace coterie::coordinator {

void PutVotes::reset() {
  votes = {};
  yes = 0;
  late = 0;
}

void PutVotes::place(const Owners& among, transition::Needed w) {
  owners = among;
  quorum = transition::PlaceQuorum::of_write(owners.groups, w);
  for (std::size_t place = owners.count; place < owners.total; ++place) {
    if (place != owners.self) votes.set(place, Vote::idle);
  }
  if (!owners.is_self_fallback()) return;
  stands_for[owners.self] = 0;
  quorum.add_stand_in(owners.self, 0);
}

void PutVotes::set(std::size_t place, Vote vote) {
  votes.set(place, vote);
  if (vote == Vote::yes) yes |= only(place);
}

void PutVotes::ask_stand_in(std::uint8_t place, std::uint8_t owner) {
  votes.set(place, Vote::waiting);
  stands_for[place] = owner;
  quorum.add_stand_in(place, owner);
}

void PutVotes::note_late() {
  late |= waiting();
}

std::uint8_t PutVotes::stand_ins() const {
  const transition::Places fallbacks = yes & ~owners.without_fallbacks();
  if (fallbacks == 0 || quorum.is_reached(yes & ~fallbacks)) return 0;
  return static_cast<std::uint8_t>(std::popcount(fallbacks));
}

std::uint8_t PutVotes::lacking() const {
  auto owners_left = quorum.lacking(hoped_for(false)) & owners.without_fallbacks();
  std::uint8_t last = 0;
  for (; owners_left != 0; owners_left &= owners_left - 1) {
    last = static_cast<std::uint8_t>(std::countr_zero(owners_left));
    if (votes[last] == Vote::yes) continue;
    bool is_stood_for = false;
    for (std::size_t place = owners.count; place < owners.total; ++place) {
      const bool is_asked = votes[place] == Vote::waiting || votes[place] == Vote::yes;
      is_stood_for = is_stood_for || (is_asked && stands_for[place] == last);
    }
    if (!is_stood_for) break;
  }
  return last;
}

}  // namespace coterie::coordinator
