#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/env/alarm.h"
#include "base/error.h"
#include "base/wire/messages.h"
#include "node/shard/sizes/surveys.h"

namespace coterie::sizes {

/// Knows the size in the whole cluster of each bucket that has a limit. That size is the result of
/// the last survey, plus the growth of this shard's copies since. The nearer a bucket is to its
/// limit, the less growth makes the next survey due. Used by one shard's thread.
class BucketSizes {
 public:
  explicit BucketSizes(const Surveys::Parts& parts);

  void set_view(const std::shared_ptr<const RingView>& view);
  [[nodiscard]] Surveys& surveys() { return surveys_; }

  /// Returns the bucket's bytes, or nullopt if it has no limit. Call this often while the bucket is
  /// written, because it also decides when to survey.
  [[nodiscard]] std::optional<std::uint64_t> bytes_of(BucketId bucket);
  /// Returns the error for a change that makes the bucket grow, or nullopt if it has room.
  [[nodiscard]] std::optional<Error> refusal(BucketId bucket);
  /// Refuses a put to the stored key `key` if the bucket has no room, and the put adds data.
  [[nodiscard]] Result<void> check_put(BytesView key, const wire::Put& put);
  /// Returns the buckets that refuse data now.
  [[nodiscard]] std::vector<BucketId> full_buckets() const;

 private:
  struct Limited {
    const Bucket* bucket = nullptr;  // points into epoch_
    std::uint64_t flushes = 0;
    std::uint64_t surveyed_bytes = 0;
    std::uint64_t held_bytes = 0;  // the part of `surveyed_bytes` in this shard's partitions
    bool has_expiring = true;
    bool has_alerted = false;  // true if the other shards were told that the bucket is full
    Instant next_alert = Instant::min();
    std::uint64_t own_bytes = 0;       // this shard's bytes when the last survey began
    std::uint64_t next_own_bytes = 0;  // the same for the running survey
  };

  [[nodiscard]] std::uint64_t own_bytes(const Limited& limited) const;
  [[nodiscard]] std::uint64_t estimate(const Limited& limited) const;
  [[nodiscard]] bool is_full(const Limited& limited) const;
  void alert_once(Limited& limited);
  void on_alert();
  void survey_after(Duration pause);
  void begin_survey();
  void on_survey(const std::vector<BucketCount>& counts);

  const Clock& clock_;
  Store& store_;
  const HeldCopies& held_;
  Surveys surveys_;
  std::shared_ptr<const Epoch> epoch_;
  std::map<BucketId, Limited> limited_;
  std::int64_t shards_ = 1;  // in the cluster
  bool is_surveying_ = false;
  unsigned owed_surveys_ = 0;  // because of an alert
  Instant surveyed_at_;
  Alarm alarm_;
};

}  // namespace coterie::sizes
