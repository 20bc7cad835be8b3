#pragma once

#include <chrono>
#include <cstddef>

/// The limits of change feeds (docs/internals/feed.md).
namespace coterie::limits {

inline constexpr std::chrono::seconds feed_keep_most = std::chrono::days(366);
inline constexpr unsigned feed_disk_percent_default = 10;

/// A shard looks at this many notes for one answer, and sends at most scan_page_records of them.
inline constexpr std::size_t feed_notes_examined = 4000;
/// A shard holds a request for this long if it has no new notes.
inline constexpr std::chrono::milliseconds feed_wait_most{1000};
/// After a new note, a shard waits this long for more before it answers the waiting readers.
inline constexpr std::chrono::milliseconds feed_gather{4};
inline constexpr std::size_t feed_waiting_readers = 1000;
inline constexpr std::chrono::milliseconds feed_trim_pause{1000};
inline constexpr std::chrono::milliseconds feed_trim_pause_on_full_disk{20};
inline constexpr std::size_t feed_growth_on_full_disk_bytes = 512U << 10;

/// A reader reads at most this many keys at the same time.
inline constexpr std::size_t feed_reads = 256;
/// It reads fewer keys if their answers would probably exceed this size together.
inline constexpr std::size_t feed_answer_bytes = 64U << 20;
/// A read of a register that has made progress is given up after this many failures in a row.
inline constexpr unsigned feed_register_tries = 8;
/// The records of one register that a reader asks for in one request.
inline constexpr std::size_t feed_register_records = 400;
/// The partitions that a reader scans at the same time.
inline constexpr std::size_t feed_scans = 8;
/// A reader begins no reads while this many bytes of events wait for its program.
inline constexpr std::size_t feed_event_bytes = 8U << 20;
/// A reader remembers at least this many notes and events, so that it can skip their repetitions.
inline constexpr std::size_t feed_memory_entries = 1U << 18;
/// A reader gives a node this long to answer, and doubles the time after each failure.
inline constexpr std::chrono::milliseconds feed_patience_least{700};
inline constexpr std::chrono::milliseconds feed_patience_most{30000};
/// The pause after a failure. It doubles with each further one.
inline constexpr std::chrono::milliseconds feed_pause_least{20};
inline constexpr std::chrono::milliseconds feed_pause_most{1000};
/// A new reader waits this long for failing nodes, before it begins without their notes.
inline constexpr std::chrono::milliseconds feed_start_patience{1500};
/// After another node has lost notes, a reader waits this long for a silent node before a gap.
inline constexpr std::chrono::seconds feed_silence_patience{30};
/// The program may have paused for all that time, so the reader then looks this many more times.
inline constexpr std::uint32_t feed_last_looks = 10;
/// A reader looks at its pauses and at the ring this often while its program waits.
inline constexpr std::chrono::milliseconds feed_look_pause{20};
inline constexpr std::chrono::milliseconds feed_ring_look_pause{200};
/// The client may have its ring from a node that is behind. A reader waits this long for a newer
/// ring before it believes one that does not fit.
inline constexpr std::chrono::seconds feed_ring_patience{2};
inline constexpr std::size_t feed_reader_name_bytes = 64;
/// A named reader stores no newer cursor while this many of its cursors are unconfirmed.
inline constexpr std::size_t feed_cursors_in_doubt = 16;

}  // namespace coterie::limits
