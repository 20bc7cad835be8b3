#pragma once

#include <array>
#include <cstdint>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/common/place_states.h"
#include "ring/transition/place_quorum.h"

namespace coterie::coordinator {

/// The answer of one node to a put.
enum class Vote : std::uint8_t {
  waiting,
  idle,  // the node is a fallback that has not been asked yet
  yes,
  no,
};

/// Tracks the nodes that a put may ask and their votes. It determines whether W nodes hold the
/// write, whether W can still be reached, and which owner the next fallback should stand in for.
struct PutVotes {
  Owners owners;
  PlaceStates<Vote, Vote::no> votes;
  // For each fallback, the index of the owner that it replaces.
  std::array<std::uint8_t, places_most> stands_for{};
  transition::PlaceQuorum quorum;
  // Each of the next fields is a set of nodes. Bit i stands for owners.nodes[i].
  transition::Places yes = 0;
  transition::Places late = 0;  // nodes that have not answered within limits::stand_in_patience

  void reset();
  /// Sets the nodes that the put may ask, and how many of them must confirm the write.
  void place(const Owners& among, transition::Needed w);
  void set(std::size_t place, Vote vote);
  /// Notes that the fallback with index `place` is asked to keep the write for `owner`.
  void ask_stand_in(std::uint8_t place, std::uint8_t owner);
  /// Marks all nodes that have not answered yet as late.
  void note_late();

  /// Returns the nodes that have been asked, and have not answered yet.
  [[nodiscard]] transition::Places waiting() const { return votes.in(Vote::waiting)&owners.all(); }
  [[nodiscard]] bool is_waiting() const { return waiting() != 0; }
  /// Returns how many fallbacks hold the write, or 0 if the owners alone reach W.
  [[nodiscard]] std::uint8_t stand_ins() const;
  /// Returns the set of nodes that hold the write or may still confirm it. Nodes that are late
  /// count only if `with_late` is true.
  [[nodiscard]] transition::Places hoped_for(bool with_late) const {
    return yes | (with_late ? waiting() : waiting() & ~late);
  }
  /// Returns the index of the owner that the next fallback should stand in for: one that has not
  /// confirmed the write and whose vote is needed to reach W.
  [[nodiscard]] std::uint8_t lacking() const;
};

}  // namespace coterie::coordinator
