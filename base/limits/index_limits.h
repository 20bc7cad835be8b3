#pragma once

#include <chrono>
#include <cstddef>

/// The limits of indexes and of their queries (docs/guides/indexes.md).
namespace coterie::limits {

inline constexpr std::size_t indexes_a_bucket = 8;
inline constexpr std::size_t indexes_a_cluster = 256;
inline constexpr std::size_t index_fields = 4;
inline constexpr std::size_t index_name_bytes = 64;
inline constexpr std::size_t index_field_bytes = 128;
/// One JSON value may have this many terms in one index.
inline constexpr std::size_t index_terms = 4096;
/// An entry holds this many bytes of its term. The coordinator sorts longer terms itself.
inline constexpr std::size_t index_entry_term_bytes = 480;
/// Results are sorted by this many bytes of their terms.
inline constexpr std::size_t index_sorted_term_bytes = 2000;
/// A *position* is the term of an entry, and a tail that identifies the record.
inline constexpr std::size_t index_tail_bytes = 16;
/// A bound of a range may be one byte longer than a position.
inline constexpr std::size_t index_bound_bytes = index_entry_term_bytes + index_tail_bytes + 1;

inline constexpr std::size_t query_value_bytes = 64U << 10;
inline constexpr std::size_t query_cursor_bytes = 3000;
/// Each value of a query may stand for a text and for a number.
inline constexpr std::size_t query_ranges = std::size_t{1} << index_fields;
/// A query sorts at most this many records whose entries have the same term.
inline constexpr std::size_t query_sorted_records = 10'000;
/// Each query reads all records that have too many terms. It fails if a shard has more than these.
inline constexpr std::size_t query_wide_records = 256;
/// In one reply, a shard skips at most this many entries: those of other partition keys, of expired
/// values, and of records that the reply has named.
inline constexpr std::size_t query_passed_entries = 4096;
/// A page remembers this many records that it has read, so that further entries need no get.
inline constexpr std::size_t query_known_records = 16'384;
/// For a rate limit, reading this many records counts as one more request.
inline constexpr std::size_t query_records_a_request = 100;
inline constexpr std::size_t queries_a_shard = 256;
/// A query has at most this many gets in flight.
inline constexpr std::size_t query_gets = 32;
/// A query begins no further round after this time. It then returns a cursor.
inline constexpr auto query_page_time = std::chrono::milliseconds(1000);
/// If an owner has not sent its entries after this time, the query also asks other owners.
inline constexpr auto query_hedge_time = std::chrono::milliseconds(50);
/// A query waits this long for an owner. It repeats a failed round until this time has passed.
inline constexpr auto query_try_time = std::chrono::milliseconds(1500);
inline constexpr auto query_retry_pause = std::chrono::milliseconds(50);
/// In a linearizable bucket, a query waits if a shard has more locked registers than these.
inline constexpr std::size_t query_marks = 20'000;

/// A shard remembers this many suspects of one index. A scrub finds the others.
inline constexpr std::size_t index_suspects = 1U << 15;
/// The eraser has at most this many reads in flight.
inline constexpr std::size_t eraser_reads = 32;
/// The eraser pauses before each pass, so that the writes are decided. The pause doubles while its
/// reads settle nothing.
inline constexpr auto eraser_pause = std::chrono::milliseconds(50);
inline constexpr auto eraser_pause_most = std::chrono::seconds(5);

/// One step of a build reads this many records, or stops when it has this many entries to write.
inline constexpr std::size_t index_step_records = 256;
inline constexpr std::size_t index_step_entries = 2048;
/// A batch that erases many records erases at most this many entries. A scrub erases the others.
inline constexpr std::size_t index_erasures_a_batch = 1U << 15;
/// For each reason, this many of the records that an index cannot use are named.
inline constexpr std::size_t index_examples = 3;
/// A shard stores the counts of its indexes at this interval.
inline constexpr auto index_save_period = std::chrono::seconds(1);

}  // namespace coterie::limits
