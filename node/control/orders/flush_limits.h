#pragma once

#include <chrono>

/// The times of a flush (docs/internals/keys-on-registers.md). With several sites, each is twice as
/// long.
namespace coterie::limits {

/// A flush waits this long for a live member that it can do without.
inline constexpr std::chrono::milliseconds flush_grace{250};
/// A flush is given up if too few owners confirm it within this time.
inline constexpr std::chrono::milliseconds flush_confirmation{1500};
/// Other nodes give up a prepared flush after this time, unless gossip reports its node dead
/// sooner. Each waits flush_grace longer than the one before it.
inline constexpr std::chrono::milliseconds flush_take_over{2500};
/// A request waits this long for the flushes of other nodes.
inline constexpr std::chrono::milliseconds flush_turn{10'000};

}  // namespace coterie::limits
