#include "ring/feeds.h"

#include <string>

#include "ring/bucket_entries.h"
#include "ring/sites.h"

namespace coterie {
namespace {

Feed feed_after(const EpochContents& base, const EpochContents& next, const Bucket& bucket) {
  if (!bucket.has_feed()) return {};
  const auto before = std::ranges::find(base.buckets, bucket.id, &Bucket::id);
  // A flush writes no notes, so readers must begin anew.
  if (before == base.buckets.end() || !before->has_feed() || before->flushes != bucket.flushes) {
    return {.keep = bucket.feed.keep, .since = next.number.number};
  }
  Feed out = before->feed;
  out.keep = bucket.feed.keep;
  if (next.replicas != base.replicas || next.sites != base.sites) {
    out.former_w =
        std::min(fewest_holders(base, *before), out.resized_in == 0 ? UINT32_MAX : out.former_w);
    out.resized_in = next.number.number;
  }
  return out;
}

}  // namespace

std::string cause_of_other_feed(const wire::FeedCursor& cursor, const Epoch& epoch,
                                const Bucket& bucket) {
  if (cursor.cluster != epoch.cluster()) return "the cursor belongs to another cluster";
  if (cursor.epoch.lineage != epoch.number().lineage) return "an operator has forced a new ring";
  if (cursor.bucket_id != bucket.id)
    return "the bucket was emptied, restored, or deleted and created again";
  if (cursor.since != bucket.feed.since) {
    return has_key_events(bucket)
               ? "the database was flushed, or the feed was turned off for a time"
               : "the feed was turned off for a time";
  }
  if (cursor.has_key_events == has_key_events(bucket)) return {};
  return "the bucket has become a Redis database";
}

void carry_feeds(const EpochContents& base, EpochContents& next) {
  for (Bucket& bucket : next.buckets) bucket.feed = feed_after(base, next, bucket);
  const auto has_left = [&next](const Member& member) {
    return !std::ranges::binary_search(next.members, member.id, {}, &Member::id);
  };
  const auto left = static_cast<std::uint64_t>(std::ranges::count_if(base.members, has_left));
  next.departures = has_feeds(next.buckets) ? base.departures + left : 0;

  const auto has_readers = [](const Bucket& one) { return one.has_feed() && !one.is_staging(); };
  // The epoch that ends a change must not lower the smallest R or W, which a new bucket may do.
  const bool ends_changes = !base.changes.empty() && next.changes.empty();
  if (std::ranges::any_of(next.buckets, has_readers) && !ends_changes)
    (void)add_cursor_bucket(next);
}

Result<void> add_cursor_bucket(EpochContents& next) {
  if (std::ranges::count(next.buckets, cursor_bucket_name, &Bucket::name) != 0) return {};
  const std::uint32_t majority = next.replicas / 2 + 1;
  return create_bucket(next, {.name = std::string(cursor_bucket_name),
                              .kind = BucketKind::linearizable,
                              .r = majority,
                              .w = majority});
}

}  // namespace coterie
