#include "node/control/orders/redis_support.h"

#include <algorithm>
#include <utility>

#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "node/common/shared_settings.h"

namespace coterie {

Result<void> create_with_redis(EpochContents& next, Bucket bucket, const RingView& view) {
  auto supported = check_may_use(view, wire::redis_layout_feature);
  if (!supported && bucket.has_database_settings()) {
    if (!bucket.is_staging()) return supported;
    // The nodes find the layout of a restored bucket from its keys.
    bucket.key_layout = KeyLayout::none;
    bucket.database_number.reset();
  }
  if (auto made = create_bucket(next, std::move(bucket)); !made) return made;
  const RedisFiles known = redis_files(view);
  if (!supported || !known.is_complete) return {};
  const BucketId id = next.buckets.back().id;
  auto choices = redis::choose_for_empty(next.buckets, known.files);
  std::erase_if(choices, [id](const redis::Choice& choice) { return choice.bucket != id; });
  redis::adopt_choices(next, choices);
  return {};
}

Result<void> set_with_redis(EpochContents& next, const topology::SetBucket& order,
                            const RingView& view) {
  const BucketSettings& settings = order.settings;
  if (settings.key_layout || settings.database_number || settings.drops_database_number) {
    if (auto fine = check_may_use(view, wire::redis_layout_feature); !fine) return fine;
  }
  if (auto changed = set_bucket(next, order.name, settings); !changed) return changed;
  if (!settings.drops_database_number) return {};
  const BucketId id = std::ranges::find(next.buckets, order.name, &Bucket::name)->id;
  const auto choices = redis::choose_databases(next.buckets, redis_files(view).files, {});
  if (std::ranges::count(choices, id, &redis::Choice::bucket) == 0) return {};
  return fail(ErrorCode::refused,
              "bucket " + order.name +
                  " would get a number again, because redis.databases names it; first take it out "
                  "of that setting on all nodes, and restart them");
}

Result<void> adopt_redis(EpochContents& next, const topology::AdoptRedis& order,
                         const RingView& view) {
  if (auto fine = check_may_use(view, wire::redis_layout_feature); !fine) return fine;
  next.has_transactions |= all_members_know(next.members, view, wire::transactions_feature);
  if (!redis::adopt_choices(next, order.choices)) {
    return fail(ErrorCode::refused, "the buckets already have their Redis settings");
  }
  allow_known_features(next, view);
  return {};
}

}  // namespace coterie
