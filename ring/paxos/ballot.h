#pragma once

#include <compare>
#include <cstdint>

#include "base/ids.h"

namespace coterie::paxos {

/// Identifies one attempt to decide an epoch. Ballots are ordered, and no two nodes use the same
/// one. Round 0 means no ballot.
struct Ballot {
  std::uint64_t round = 0;
  NodeId proposer;

  constexpr auto operator<=>(const Ballot&) const = default;
  [[nodiscard]] constexpr bool is_none() const { return round == 0; }
};

}  // namespace coterie::paxos
