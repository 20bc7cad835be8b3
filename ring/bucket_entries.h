#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/error.h"
#include "ring/bucket.h"
#include "ring/epoch.h"

/// These functions create, change and delete buckets while the cluster runs. Each function changes
/// `next`, the contents of the next epoch, which transition::following() made.
namespace coterie {

/// Adds a bucket and gives it an id. Errors: `refused` if the name exists or there are too many
/// buckets; `invalid_argument` if the name or a number is not valid.
[[nodiscard]] Result<void> create_bucket(EpochContents& next, Bucket bucket);

/// The settings of a bucket that can change. Those without a value stay as they are.
struct BucketSettings {
  std::optional<std::uint32_t> r;
  std::optional<std::uint32_t> w;
  /// The new time to live. Only values that are put after the change get it.
  std::optional<std::chrono::milliseconds> default_ttl;
};

/// Changes the settings of a bucket. R and W can always be raised. They can be lowered only if the
/// bucket's lowest R plus its lowest W stays above N. Former values count as follows:
/// - A former R counts until a change opened by transition::open_fence() has finished.
/// - A former W always counts, because old values may still be on only that many owners.
///
/// If there is an error, `next` is unchanged. Errors: `unknown_bucket`; `invalid_argument` if a
/// number is not valid; `refused` if a number is too low, or nothing would change.
[[nodiscard]] Result<void> set_bucket(EpochContents& next, std::string_view name,
                                      const BucketSettings& settings);

/// Deletes a bucket. Its name can be used again, but not its id. Errors: `unknown_bucket`;
/// `refused` for the system bucket.
[[nodiscard]] Result<void> delete_bucket(EpochContents& next, std::string_view name);

/// Renames the staging buckets of one restore, and deletes the buckets that had these names. The
/// staging bucket for names[i] is called `prefix`, followed by the number i. If there is an error,
/// `next` must not be used. Errors: `unknown_bucket`, `invalid_argument`.
[[nodiscard]] Result<void> finish_restore(EpochContents& next, const std::string& prefix,
                                          std::span<const std::string> names);

}  // namespace coterie
