#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of transactions over several partition keys (docs/internals/transactions.md).
namespace coterie::limits {

/// The maximum number of partition keys in one transaction.
inline constexpr std::size_t transaction_keys = 16'384;
/// The maximum number of bytes that one transaction may read from registers other than its home.
inline constexpr std::size_t transaction_read_bytes = 128U << 20;
/// The maximum number of bytes that one transaction may write to registers other than its home.
inline constexpr std::size_t transaction_write_bytes = 8U << 20;
/// The maximum number of transactions that share one set of locks.
inline constexpr std::size_t transaction_group = 256;
/// A home has at most this many requests for locks or pages in flight, and as many that unlock.
inline constexpr std::size_t transaction_window = 256;
/// A run may go on with guesses about this many unknown registers, plus two for each known one.
inline constexpr std::size_t transaction_guesses = 256;
/// A transaction may run this often for keys or pages that it finds on the way.
inline constexpr unsigned transaction_runs = 500;
/// After this many fetches from one register, an attempt also fetches pages that it may not need,
/// up to transaction_spare_pages.
inline constexpr unsigned transaction_exact_fetches = 4;
inline constexpr std::size_t transaction_spare_pages = 8192;
/// While a shard's attempts hold more than this, only one of them may grow beyond a round's size.
inline constexpr std::size_t transaction_bytes_a_shard = 256U << 20;
/// A transaction that only reads takes locks after this many failed tries without them.
inline constexpr unsigned transaction_looks = 2;
/// A call that has waited this long for a lock asks the lock's home about it.
inline constexpr std::uint64_t transaction_patience_ms = 150;
/// A live coordinator gives up its locks for such a call if it has made no progress for this long.
inline constexpr std::uint64_t transaction_stall_ms = 1000;
/// A coordinator looks this often at the calls that wait for a lock.
inline constexpr auto transaction_look_pause = std::chrono::milliseconds(50);
/// A coordinator that serves no client leaves a cleanup to others after this many lost rounds.
inline constexpr unsigned transaction_cleanup_rounds = 10;

}  // namespace coterie::limits
