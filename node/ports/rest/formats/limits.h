#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the HTTP port. docs/guides/http.md lists them for users.
namespace coterie::limits {

inline constexpr std::size_t rest_json_bytes = 16U << 20;
inline constexpr std::size_t rest_json_values = 250'000;
inline constexpr std::size_t rest_json_depth = 8;
/// The large bodies that a shard holds at a time. Beyond this size, it refuses further ones.
inline constexpr std::size_t rest_body_bytes_a_shard = 128U << 20;

inline constexpr std::size_t rest_batch_requests = 1000;
/// A batch has this many requests in flight.
inline constexpr std::size_t rest_batch_window = 64;
/// A batch begins no further reads once its results have this size, and no requests at all after
/// this time.
inline constexpr std::size_t rest_batch_answer_bytes = 32U << 20;
inline constexpr std::chrono::seconds rest_batch_time{10};
/// A batch stops reading at this smaller size while the results of all batches of the shard exceed
/// half of the shard's limit for unread answers.
inline constexpr std::size_t rest_batch_answer_bytes_least = 256U << 10;

/// A page of a range takes records from further partitions for this long. A count and the
/// delete of a range also answer after this time.
inline constexpr std::chrono::seconds rest_page_time{1};
/// The cursor of a range names at most this many partition keys that must be read separately.
inline constexpr std::size_t rest_deferred_keys = 8;

/// How long a transaction waits for a revision.
inline constexpr std::chrono::milliseconds rest_wait_default{5000};
inline constexpr std::chrono::milliseconds rest_wait_most{60'000};

/// A write with a list of ETags reads its record, and does so again if the record has changed.
inline constexpr int rest_condition_tries = 8;

/// Another node may know a new bucket sooner. A request waits this long for its bucket, and looks
/// at the second interval.
inline constexpr std::chrono::milliseconds rest_bucket_patience{500};
inline constexpr std::chrono::milliseconds rest_bucket_look{20};

inline constexpr std::size_t rest_feeds_a_shard = 256;
/// A feed sends an empty page after this time.
inline constexpr std::chrono::milliseconds rest_feed_pulse{2000};

}  // namespace coterie::limits
