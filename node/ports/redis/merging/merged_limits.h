#pragma once

#include <cstddef>

/// The limits of Redis commands in a merging database, documented in docs/reference/redis.md.
namespace coterie::limits {

/// The keys of one union, intersection or difference, and the size of its result. The shard walks
/// through the result once for each key.
inline constexpr std::size_t redis_folded_keys = 1000;
inline constexpr std::size_t redis_folded_members = 100'000;
inline constexpr std::size_t redis_folded_bytes = 8U << 20;
/// The reads of a pipeline share one get until they have looked at this many members.
inline constexpr std::size_t redis_shared_read_members = 10'000;

}  // namespace coterie::limits
