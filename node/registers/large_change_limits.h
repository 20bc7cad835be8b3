#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of changes that are too large for one round (docs/internals/keys-on-registers.md).
namespace coterie::limits {

/// A call that may become a large change does so when it has read and written this many bytes of
/// one register. A lookup and a write count as the next two constants, for their processor time.
inline constexpr std::size_t round_work_bytes = 8U << 20;
inline constexpr std::size_t round_lookup_bytes = 24;
inline constexpr std::size_t round_write_bytes = 600;

/// The maximum number of elements that one request may walk through.
inline constexpr std::size_t large_change_elements = 2'500'000;
/// The maximum number of bytes that a large change may read and write in one register.
inline constexpr std::size_t large_change_work_bytes = 768U << 20;
/// The maximum size of the pages that it may fetch from all registers.
inline constexpr std::size_t large_change_read_bytes = 1U << 30;
/// Under a limit of memory, these pages may take one part in so many of it.
inline constexpr std::size_t large_change_memory_parts = 16;
/// A register whose changed pages are smaller than this gets its writes as in any transaction.
inline constexpr std::size_t large_change_journal_bytes = 256U << 10;
/// One call fetches at most this many pages.
inline constexpr std::size_t large_change_fetch_pages = 1024;
/// One call stores pages of about this size.
inline constexpr std::size_t large_change_store_bytes = 512U << 10;
/// So many of these calls may be in flight.
inline constexpr std::size_t large_change_window = 3;
/// After this many runs that lacked pages of one register, a large change also fetches pages that
/// it may not need, until it has the second number of them.
inline constexpr unsigned large_change_exact_fetches = 8;
inline constexpr std::size_t large_change_spare_pages = 1U << 16;
/// A large change begins at most this often.
inline constexpr unsigned large_change_attempts = 4;
/// It renews its locks this often. A waiting call settles a lock that was not renewed for
/// large_change_patience_ms.
inline constexpr auto large_change_renewal = std::chrono::milliseconds(500);
inline constexpr std::uint64_t large_change_patience_ms = 3000;
/// Its locks count as this much older than they are, so that no small transaction takes them.
inline constexpr std::uint64_t large_change_seniority_ms = 60'000;
/// A shard runs one large change at a time. So many may wait for it, and for so long.
inline constexpr std::size_t large_changes_waiting = 1024;
inline constexpr auto large_change_wait = std::chrono::seconds(30);

}  // namespace coterie::limits
