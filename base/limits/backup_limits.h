#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of backups and restores (docs/guides/backup.md).
namespace coterie::limits {

// A backup file is written and verified in blocks of about this size.
inline constexpr std::size_t backup_block_bytes = 64U << 10;
// The maximum length of a backup chain, including the full backup. The next backup starts a new
// chain.
inline constexpr std::size_t backup_chain = 100;
// A backup reads a large register in passes: first everything, then whatever changed during the
// previous pass. This is the reply size in the first pass. It doubles with each pass, up to
// backup_answer_bytes_most.
inline constexpr std::size_t backup_answer_bytes = 256U << 10;
inline constexpr std::size_t backup_answer_bytes_most = 16U << 20;
// A backup repeatedly reads what has changed in a large register, until it has caught up with the
// writers. The backup fails if that takes more than this many passes.
inline constexpr std::size_t backup_passes = 64;
// Backups and restores retry a failed request for this long.
inline constexpr std::chrono::seconds backup_patience{30};
// A backup waits at most this long for fallbacks to hand their hints to the owners.
inline constexpr std::chrono::seconds backup_hint_patience{10};
// The maximum number and total size of the writes that a restore may have in flight.
inline constexpr std::size_t restore_window = 512;
inline constexpr std::size_t restore_window_bytes = 4U << 20;
// A restore collects this many bytes, and sends them to their owners in batches of this size.
inline constexpr std::size_t restore_batches_bytes = 1U << 20;
inline constexpr std::size_t restore_batch_bytes = 64U << 10;
inline constexpr std::size_t restore_batch_records = 128;
// A record whose values are larger together goes into no batch.
inline constexpr std::size_t restore_record_bytes = 2U << 20;
inline constexpr std::chrono::seconds restore_batch_wait{5};
// After a batch has failed, a restore uses puts for this multiple of the time that it has lost.
inline constexpr int restore_batch_rest = 10;
// A shard refuses further batches while so many bytes of them wait.
inline constexpr std::size_t restore_waiting_bytes = 8U << 20;
// A backup syncs its file after this many bytes. One large sync would hold up the syncs of a node
// on the same disk.
inline constexpr std::uint64_t backup_sync_bytes = 2U << 20;
// A restore splits a large register into updates of about this size.
inline constexpr std::size_t restore_change_bytes = 128U << 10;
// Each purge generation has a range of this many revisions: a register created in generation g
// starts above g times this number. From that, a restore computes a revision higher than any that
// was used.
inline constexpr std::uint64_t revisions_a_generation = 1ULL << 32;
inline constexpr std::uint64_t revision_base_most = 1ULL << 62;

}  // namespace coterie::limits
