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

/// Returns the steps that Lua will need for a search. The result is above `most` if the search is
/// too long or recurses too deeply. Lua's matcher cannot be interrupted, and a short pattern can
/// make it backtrack for years. So this function simulates the search first.
[[nodiscard]] std::uint64_t pattern_steps(const Search& search, std::uint64_t most);

}  // namespace coterie::redis::lua
