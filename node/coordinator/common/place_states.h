#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

#include "ring/transition/place_quorum.h"

namespace coterie::coordinator {

using transition::PlaceQuorum;
using transition::Places;

/// Returns the set that has only this place.
[[nodiscard]] constexpr transition::Places only(std::size_t place) {
  return transition::Places{1} << place;
}

/// The places of a set in rising order, for a range-based `for` loop.
class EachPlace {
 public:
  explicit EachPlace(transition::Places places) : left_(places) {}

  [[nodiscard]] EachPlace begin() const { return *this; }
  [[nodiscard]] static EachPlace end() { return EachPlace(0); }
  std::uint8_t operator*() const { return static_cast<std::uint8_t>(std::countr_zero(left_)); }
  void operator++() { left_ &= left_ - 1; }
  bool operator==(const EachPlace&) const = default;

 private:
  transition::Places left_;
};

/// The state of each node that an operation may ask. It also keeps the set of the nodes in each
/// state, so that a quorum can be checked without a loop over the nodes. `State` is an enum whose
/// last value is `Last`. All places begin in its first state, even those that have no node.
template <class State, State Last>
class PlaceStates {
 public:
  [[nodiscard]] State operator[](std::size_t place) const { return states_[place]; }
  [[nodiscard]] transition::Places in(State state) const {
    return places_[std::to_underlying(state)];
  }
  void set(std::size_t place, State state) {
    places_[std::to_underlying(states_[place])] &= ~only(place);
    places_[std::to_underlying(state)] |= only(place);
    states_[place] = state;
  }

 private:
  std::array<transition::Places, std::to_underlying(Last) + 1> places_{~transition::Places{0}};
  std::array<State, std::numeric_limits<transition::Places>::digits> states_{};
};

}  // namespace coterie::coordinator
