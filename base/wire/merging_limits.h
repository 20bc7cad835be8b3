#pragma once

#include <cstddef>

/// The limits of merging buckets. They refuse only changes that make a key larger. A merge is never
/// refused, so a key can exceed them after a cut.
namespace coterie::limits {

/// The members of a set, or the fields of a map. The whole key travels with each change.
inline constexpr std::size_t merging_entries = 10'000;
/// The bytes of all members, or of all names and texts of a map.
inline constexpr std::size_t merging_bytes = 1U << 20;
/// The operations of one change. That is enough to replace all entries of a key.
inline constexpr std::size_t merging_operations = 3 * merging_entries;
/// The encoded outcomes of one change. Only reads make them large.
inline constexpr std::size_t merging_outcome_bytes = 20U << 20;
/// The elements that one change may look through for its reads and removals of the whole key.
inline constexpr std::size_t merging_visits = 100 * merging_entries;
/// A shard remembers this many bytes of outcomes, to answer retries.
inline constexpr std::size_t remembered_outcome_bytes = 2U << 20;
/// A purge folds a counter that has more chains. Each owner needs one, and a fold leaves one.
inline constexpr std::size_t chains_a_counter = 12;
/// A page of a purge reads the values of at most this many large keys, because the shard waits.
inline constexpr std::size_t large_keys_a_purge_page = 4;

}  // namespace coterie::limits
