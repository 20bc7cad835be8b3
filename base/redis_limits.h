#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the Redis protocol. docs/redis.md states them.
namespace coterie::limits {

// Connections.

// Commands on data.
/// The longest string that APPEND, SETRANGE, SETBIT and BITFIELD make.
/// A record of register_bytes has room for this and the key.
inline constexpr std::size_t redis_string_bytes = 4'000'000;
/// The most elements that SRANDMEMBER, HRANDFIELD and ZRANDMEMBER return for a negative count.
inline constexpr std::size_t redis_random_elements = 100'000;
/// Commands that can repeat a value, such as MGET and HMGET, fail if the answer grows beyond this.
inline constexpr std::size_t redis_repeated_bytes = 16U << 20;
/// HSCAN, SSCAN and ZSCAN look at no more elements in one call, whatever COUNT says.
inline constexpr std::size_t redis_scan_elements = 10'000;
/// The most elements that one union, intersection, difference or SORT looks at.
inline constexpr std::size_t redis_combined_elements = 1'000'000;
/// The most bytes in all sources of one BITOP, union, intersection or difference.
inline constexpr std::size_t redis_combined_bytes = 64U << 20;
/// The greatest product of the lengths of the two strings of LCS.
inline constexpr std::size_t redis_lcs_cells = 16U << 20;
/// Comparing a text with a pattern may take this many steps, and more for each byte of the text.
inline constexpr std::size_t redis_pattern_steps = 4096;
inline constexpr std::size_t redis_pattern_steps_a_byte = 64;

// Scripts, channels and commands on a whole database.

}  // namespace coterie::limits
