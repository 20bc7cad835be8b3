#include "node/coordinator/writes/put_votes.h"

#include <algorithm>
#include <bit>

namespace coterie::coordinator {

void PutVotes::reset() {
  votes.fill(Vote::waiting);
  yes = 0;
  no = 0;
  late = 0;
}

void PutVotes::place(const Owners& among, transition::Needed w) {
  owners = among;
  quorum = transition::PlaceQuorum::of_write(owners.groups, w);
  for (std::size_t place = owners.count; place < owners.total; ++place) {
    if (place != owners.self) votes[place] = Vote::idle;
  }
  if (!owners.is_self_fallback()) return;
  stands_for[owners.self] = 0;
  quorum.add_stand_in(owners.self, 0);
}

void PutVotes::set(std::size_t place, Vote vote) {
  votes[place] = vote;
  (vote == Vote::yes ? yes : no) |= transition::Places{1} << place;
}

void PutVotes::ask_stand_in(std::uint8_t place, std::uint8_t owner) {
  votes[place] = Vote::waiting;
  stands_for[place] = owner;
  quorum.add_stand_in(place, owner);
}

void PutVotes::note_late() {
  late |= owners.places_where([this](std::size_t place) { return votes[place] == Vote::waiting; });
}

bool PutVotes::is_waiting() const {
  return std::any_of(votes.begin(), votes.begin() + owners.total,
                     [](Vote vote) { return vote == Vote::waiting; });
}

std::uint8_t PutVotes::stand_ins() const {
  const auto of_owners = (transition::Places{1} << owners.count) - 1;
  if (quorum.is_reached(yes & of_owners)) return 0;
  return static_cast<std::uint8_t>(std::popcount(yes & ~of_owners));
}

transition::Places PutVotes::hoped_for(bool with_late) const {
  const auto out = yes | owners.places_where(
                             [this](std::size_t place) { return votes[place] == Vote::waiting; });
  return with_late ? out : out & ~(late & ~yes);
}

std::uint8_t PutVotes::lacking() const {
  auto owners_left =
      quorum.lacking(hoped_for(false)) & ((transition::Places{1} << owners.count) - 1);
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
