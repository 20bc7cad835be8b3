#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of counting a bucket's keys and bytes (docs/internals/keys-on-registers.md).
namespace coterie::limits {

/// A bucket that evicts only expiring keys refuses data if it exceeds its limit by this much.
inline constexpr std::uint64_t volatile_excess_percent = 25;

/// How long a survey waits for other shards, and how long it still waits when it has a quorum.
inline constexpr auto survey_patience = std::chrono::seconds(1);
inline constexpr auto survey_grace = std::chrono::milliseconds(5);
/// One question covers at most survey_pairs / partitions buckets, but at least one.
inline constexpr std::size_t survey_pairs = 16'384;
/// The pause between two questions of one survey.
inline constexpr auto survey_question_pause = std::chrono::milliseconds(2);
/// At most this many questions of one survey wait for answers.
inline constexpr std::size_t survey_questions_in_flight = 32;
/// A shard surveys the buckets with a limit this often. The second pause is for full buckets.
inline constexpr auto survey_pause = std::chrono::seconds(1);
inline constexpr auto survey_full_pause = std::chrono::milliseconds(200);
/// Both pauses are at least this long for each shard of the cluster.
inline constexpr auto survey_pause_a_shard = std::chrono::milliseconds(10);
/// Writes make a survey due earlier. It then pauses this long for each shard of the cluster.
inline constexpr auto survey_hurried_pause_a_shard = std::chrono::microseconds(500);
/// The pause between two surveys while requests come for a full bucket.
inline constexpr auto survey_refusing_pause = std::chrono::milliseconds(40);
/// A shard makes this many surveys when another one begins to refuse data. The first may meet a
/// copy that has yet to get the last write.
inline constexpr unsigned surveys_an_alert = 2;

/// DBSIZE reads partitions whose count is in doubt, as long as they have this many keys in all.
inline constexpr std::uint64_t recounted_keys = 10'000;
/// This many records of other buckets in such a partition count as one key.
inline constexpr std::uint64_t recounted_records_a_key = 16;
/// DBSIZE makes up to this many surveys while locks or differences between copies remain.
/// The pause between two of them doubles.
inline constexpr unsigned survey_tries = 4;
inline constexpr auto survey_first_retry = std::chrono::milliseconds(10);
/// An INFO that names a section makes up to this many, each after the first of these pauses.
inline constexpr unsigned info_surveys = 16;

}  // namespace coterie::limits
