#pragma once

#include <algorithm>
#include <span>
#include <string>

#include "base/wire/feed_cursor.h"
#include "ring/bucket.h"
#include "ring/epoch.h"

/// The part of the change feeds that lies in epochs (docs/internals/feed.md).
namespace coterie {

/// Returns true if one of the buckets has a feed. Older builds refuse such an epoch.
[[nodiscard]] inline bool has_feeds(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, &Bucket::has_feed);
}

/// Returns true if the events of the bucket name a database's keys, and not the stored records.
[[nodiscard]] inline bool has_key_events(const Bucket& bucket) {
  return bucket.is_linearizable() && bucket.has_database_settings();
}

/// Returns why the cursor does not belong to the present feed of the bucket, or an empty text.
[[nodiscard]] std::string cause_of_other_feed(const wire::FeedCursor& cursor, const Epoch& epoch,
                                              const Bucket& bucket);

/// Completes `next`, the draft of the epoch after `base`. It sets Feed::since for new feeds, adds
/// the bucket of cursors if it can, and records the departures and resizes that a stopped reader
/// must learn of. Every proposed epoch passes through this function.
void carry_feeds(const EpochContents& base, EpochContents& next);

/// Adds the bucket for the cursors of named readers, unless it exists. Errors: those of
/// create_bucket().
[[nodiscard]] Result<void> add_cursor_bucket(EpochContents& next);

}  // namespace coterie
