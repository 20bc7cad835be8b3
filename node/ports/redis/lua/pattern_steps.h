#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace coterie::redis::lua {

struct Search {
  BytesView text;
  BytesView pattern;
  std::size_t from = 0;
  bool may_anchor = true;     ///< false for gmatch, where "^" is an ordinary character
  std::uint64_t matches = 1;  ///< the search ends after this many matches
};

/// Simulates a Lua pattern search and returns how many steps it will take. The result exceeds
/// `most` if the search takes too long or recurses too deeply. The simulation is needed because
/// Lua's matcher cannot be interrupted, and even a short pattern can make it backtrack for years.
[[nodiscard]] std::uint64_t pattern_steps(const Search& search, std::uint64_t most);

}  // namespace coterie::redis::lua
