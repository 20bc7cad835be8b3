#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace coterie::limits {

// A merge closes its file at this size. A table with more than `run_files` such files makes larger
// ones, up to `run_file_bytes_most`. A small disk makes smaller ones.
inline constexpr std::uint64_t run_file_bytes = 16U << 20;
inline constexpr std::uint64_t run_file_bytes_least = 256U << 10;
inline constexpr std::uint64_t run_file_bytes_most = 1U << 30;
inline constexpr std::uint64_t run_files = 128;
// Each file needs about this much space besides its entries.
inline constexpr std::uint64_t run_file_overhead_bytes = 24U << 10;

// A file with fewer entries gets no hash index, because its tree is searched as quickly.
inline constexpr std::uint64_t indexed_entries_least = 16;
// A file of 128 MiB or more gets no index, because a slot would have too few bits of the hash.
inline constexpr unsigned index_hash_bits_least = 6;
// A search of a hash index looks at this many slots at most.
inline constexpr std::size_t index_probes = 32;

// The checkpoint thread sleeps at most this long after each `unrested_bytes` of entries.
inline constexpr auto checkpoint_rest = std::chrono::milliseconds(8);
inline constexpr std::uint64_t unrested_bytes = 128U << 10;
// If a caller waits for the work, as for a compaction, each sleep is multiplied by this factor.
inline constexpr double awaited_slack = 0.25;
// A checkpoint no longer rests when the next overlay is this full. Writers pause at twice that.
inline constexpr double hurrying_overlay_part = 0.25;
/// The rests of merges get shorter from `unhurried` on, and end at `late`.
struct Hurry {
  double unhurried = 0;
  double late = 0;
};
inline constexpr Hurry hurry_by_runs{8, 12};  // of one space
// Parts of the table. A merge of all runs begins at a third, and cuts the files as it goes.
inline constexpr Hurry hurry_by_dead{0.35, 0.39};
inline constexpr Hurry hurry_by_dead_and_cut{0.42, 0.5};
// Dead and cut bytes, as a part of the free disk space.
inline constexpr Hurry hurry_by_room{0.125, 0.25};

// A merge begins when this many adjacent runs have a similar size.
inline constexpr std::size_t runs_a_merge = 4;
// All runs below this size count as equally large.
inline constexpr std::uint64_t small_run_bytes = 1U << 20;
// A merge reads this many bytes in one step. Checkpoints go on between the steps.
inline constexpr std::uint64_t merge_step_bytes = 2U << 20;
// If a space has more runs than this, each commit first does steps of the merges that are due.
inline constexpr std::size_t calm_runs = 12;
// A commit merges at most this many bytes for each byte that it writes.
inline constexpr std::uint64_t merge_debt_most = 8;
// A step that can only wait for a reader is repeated after this time.
inline constexpr auto merge_look_again = std::chrono::milliseconds(20);
// A compaction repeats a file that finds no room at most this often.
inline constexpr unsigned compaction_room_retries = 8;
// If the table of an earlier release cannot be converted, the next try begins after this time.
inline constexpr auto conversion_retry = std::chrono::seconds(60);

// Streamed records join an existing run if those of one commit lie in this many of its gaps, and
// fill this part of a file. The run takes no more of them when it has too many files or pieces.
inline constexpr std::size_t streamed_gaps = 32;
inline constexpr std::uint64_t streamed_file_part = 16;
inline constexpr std::size_t streamed_run_files = 256;
inline constexpr std::size_t streamed_run_pieces = 1024;

// The table rewrites its files this long after the last drop of a partition. A file holds many
// partitions, so without the pause, each drop would rewrite it again.
inline constexpr auto reclaim_pause = std::chrono::seconds(10);

// A scan that passes this many dead entries in a row asks for a merge of their range.
inline constexpr std::size_t dead_entries_passed = 1024;
inline constexpr std::size_t dead_ranges_waiting = 16;
// Such merges cut files into pieces. They pause while a space has this many more pieces than files.
inline constexpr std::size_t run_pieces = 2048;
// A thread that reads a range from the disk yields to other reads after this many entries.
inline constexpr std::size_t touched_entries = 128;
// The dead bytes that a new file causes are estimated from at most this many of its keys.
inline constexpr std::size_t dead_samples = 128;

// If two checkpoints have ended within this time, dead values are collected later and in bulk.
inline constexpr auto busy_checkpoints = std::chrono::seconds(15);

// Tables leave this much of the disk to the node's small files, such as epochs.
inline constexpr std::uint64_t small_files_bytes = 4U << 20;

}  // namespace coterie::limits
