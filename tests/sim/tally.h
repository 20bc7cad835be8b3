#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace coterie::sim {

/// Counts how often each event has happened. A simulator demands a minimum for some of them.
using Tally = std::map<std::string, std::uint64_t>;

}  // namespace coterie::sim
