#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of backups and restores (docs/backup.md).
namespace coterie::limits {

// A backup's file is written and checked in blocks of about this size.
inline constexpr std::size_t backup_block_bytes = 64U << 10;
// The most backups that build on each other, including the full one. The next one is full again.
inline constexpr std::size_t backup_chain = 100;
// A backup reads a large register, then repeatedly reads what has changed meanwhile. This is the
// size of one answer in the first read. It doubles with each repeat, up to
// backup_answer_bytes_most.
inline constexpr std::size_t backup_answer_bytes = 256U << 10;
inline constexpr std::size_t backup_answer_bytes_most = 16U << 20;
// A backup repeatedly reads what has changed in a large register, until it has caught up with the
// writers. It fails after this many reads.
inline constexpr std::size_t backup_passes = 64;
// Backups and restores repeat a failed request for this long.
inline constexpr std::chrono::seconds backup_patience{30};
// A backup waits at most this long for fallbacks to hand their hints to the owners.
inline constexpr std::chrono::seconds backup_hint_patience{10};
// The most writes of a restore that have no answer yet, and their bytes.
inline constexpr std::size_t restore_window = 512;
inline constexpr std::size_t restore_window_bytes = 4U << 20;
// A restore writes a large register in changes of about this size.
inline constexpr std::size_t restore_change_bytes = 128U << 10;
// A register may use this many revisions in each purge generation.
inline constexpr std::uint64_t revisions_a_generation = 1ULL << 32;
inline constexpr std::uint64_t revision_base_most = 1ULL << 62;

}  // namespace coterie::limits
