#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace coterie::redis::lua {

struct Search {
  BytesView text;
  BytesView pattern;
  std::size_t from = 0;
  bool may_anchor = true;     ///< false for gmatch, where "^" is an ordinary character
  std::uint64_t matches = 1;  ///< the search ends after this many
};

/// Returns the steps that Lua will need for a search, or more than `most` if it needs more or would
/// recurse too deeply. Lua's matcher backtracks and cannot be interrupted, and a short pattern can
/// keep it busy for years. So this function goes the same way first, and counts.
[[nodiscard]] std::uint64_t pattern_steps(const Search& search, std::uint64_t most);

}  // namespace coterie::redis::lua
