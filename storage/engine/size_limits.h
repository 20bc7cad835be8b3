#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace coterie::limits {

// A sample of a partition's sizes has about this many records, from this many places.
inline constexpr std::uint64_t size_sample_records = 2048;
inline constexpr std::uint64_t size_sample_places = 32;
// A sample reads at most this many records of one leaf of a Merkle tree.
inline constexpr std::uint64_t size_leaf_records = 256;
// One step of a sample reads about this many records, from at most this many leaves.
inline constexpr std::uint64_t size_step_records = 256;
inline constexpr std::size_t size_step_leaves = 32;
inline constexpr auto size_step_pause = std::chrono::milliseconds(2);
// A partition is sampled again when one in so many of its records has been replaced or erased, but
// not while its sample is fresh. After fewer changes, it is sampled again at the stale age.
inline constexpr std::uint64_t size_stale_share = 8;
inline constexpr auto size_fresh_age = std::chrono::minutes(2);
inline constexpr auto size_stale_age = std::chrono::minutes(30);
// After a start, the large values are looked up file by file. Each value adds this much to the
// pause before the next file.
inline constexpr auto size_value_pause = std::chrono::microseconds(100);

}  // namespace coterie::limits
