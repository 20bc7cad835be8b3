#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/error.h"
#include "base/text/rates.h"
#include "ring/bucket.h"
#include "ring/epoch.h"

/// These functions create, change and delete buckets in a running cluster. Each one edits `next`, a
/// draft of the next epoch that was created by transition::following().
namespace coterie {

/// Checks Bucket::max_bytes and Bucket::eviction. Errors: `invalid_argument`.
[[nodiscard]] Result<void> check_size_limit(const Bucket& bucket);

/// The highest limit of requests or bytes per second.
inline constexpr std::uint64_t max_rate_most = 1'000'000'000'000;

/// Checks that the bucket may have its rate limits. Errors: `invalid_argument`.
[[nodiscard]] Result<void> check_max_rate(const Bucket& bucket);

/// Adds a bucket, and assigns ids to it and to its indexes. Errors: `refused` if the name or the
/// database number is taken, or there are too many buckets; `invalid_argument` if the name or a
/// numeric setting is invalid.
[[nodiscard]] Result<void> create_bucket(EpochContents& next, Bucket bucket);

/// An update to a bucket's settings. A field that is nullopt leaves its setting unchanged.
struct BucketSettings {
  std::optional<std::uint32_t> r;
  std::optional<std::uint32_t> w;
  /// The new default time to live. It applies only to values written after the update.
  std::optional<std::chrono::milliseconds> default_ttl;
  /// Only a bucket without a layout can get one.
  std::optional<KeyLayout> key_layout = {};
  std::optional<std::uint32_t> database_number = {};
  bool drops_database_number = false;  ///< takes the bucket's database number away
  std::optional<Compression> compression = {};
  std::optional<std::chrono::seconds> feed_keep = {};  ///< 0 turns the feed off
  // If `r` or `w` is set, these may replace its number.
  SiteQuorum r_sites = SiteQuorum::none;
  SiteQuorum w_sites = SiteQuorum::none;
  std::optional<std::uint64_t> max_bytes = {};  ///< 0 takes the limit and the eviction away
  std::optional<Eviction> eviction = {};
  StatedRate max_rate = {};
};

/// Lets the one of R and W that was not stated follow the other. Beside `local` or `each`, a number
/// becomes `local`. Beside a number, `local` and `each` become a majority of all copies.
void complete_quorums(Bucket& bucket, bool states_r, bool states_w);

/// Changes the settings of a bucket. R and W can always be raised. They can be lowered only if
/// R + W stays above N, even with the bucket's former values. For example, with N = 3, a bucket
/// that once had W = 2 cannot get R = 1.
/// - A former R counts until new fences shut out the requests that use it (transition::open_fence).
/// - A former W always counts, because old writes may have reached only that many owners.
///
/// If there is an error, `next` is unchanged. Errors: `unknown_bucket`; `invalid_argument` if a
/// setting is not valid; `refused` if R or W is too low, or if nothing would change.
[[nodiscard]] Result<void> set_bucket(EpochContents& next, std::string_view name,
                                      const BucketSettings& settings);

/// Deletes a bucket, or both buckets of the file store. A name can be used again, but no id.
/// Errors: `unknown_bucket`; `refused` for the system bucket.
[[nodiscard]] Result<void> delete_bucket(EpochContents& next, std::string_view name);

/// Replaces a bucket by one with the same name, settings and indexes. The bucket and its indexes
/// get new ids, so the nodes erase the former records like those of a deleted bucket. After an
/// error, `next` must not be used. Errors: `unknown_bucket`; `refused` for a bucket that holds more
/// than records of users, and for a linearizable one while another is being restored.
[[nodiscard]] Result<void> empty_bucket(EpochContents& next, std::string_view name);

/// Gives a restore's staging buckets their final `names`, and deletes any existing buckets with
/// those names. The staging bucket for names[i] is named `prefix` followed by the number i. A
/// restored bucket takes over the database number of the bucket that it replaces. Otherwise it
/// keeps its own, if that is free. It takes over a feed and each rate limit in the same way.
/// It also gets those indexes of the replaced bucket whose names it does not have.
/// After an error, `next` must not be used. Errors: `unknown_bucket`, `invalid_argument`.
[[nodiscard]] Result<void> finish_restore(EpochContents& next, const std::string& prefix,
                                          std::span<const std::string> names);

}  // namespace coterie
