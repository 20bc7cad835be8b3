#include "node/ports/admin/api/feed_reports.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/wire/feed_cursor.h"
#include "node/ports/admin/api/reading_limits.h"
#include "node/ports/admin/health/facts.h"
#include "ring/feeds.h"

namespace coterie::admin {
namespace {

using ReaderState = ReaderReport::State;

/// A reader whose cursor belongs to the present feed.
struct PlacedReader {
  std::size_t feed = 0;
  std::size_t reader = 0;
  wire::FeedCursor cursor;
};

FeedReport notes_of(const NodeStatus& status, const Bucket& bucket) {
  FeedReport out{.bucket = bucket.name, .keep = bucket.feed.keep};
  for (const ShardStatus& shard : status.shards) {
    for (const auto& log : shard.feeds) {
      if (log.bucket != bucket.id) continue;
      out.notes += log.notes;
      out.bytes += log.bytes;
      out.dropped_early += log.dropped_early;
    }
  }
  return out;
}

/// Returns false if a read of this key would only wait for its deadline.
bool has_live_majority(const NodeStatus& status, const Bucket& bucket, BytesView key) {
  const Epoch& epoch = *status.view->epoch;
  const auto owners = epoch.owners(epoch.partition(epoch.token(bucket, key)));
  const auto is_live_owner = [&](const PeerView& peer) {
    return std::ranges::count(owners, peer.node) > 0 &&
           (peer.node == status.node || seen_state_of(peer) == SeenState::alive);
  };
  return 2 * std::ranges::count_if(status.view->peers, is_live_owner) > std::ssize(owners);
}

ReaderState state_of_cursor(const Result<wire::FeedCursor>& cursor, const Epoch& epoch,
                            const Bucket& bucket) {
  if (!cursor) return ReaderState::unreadable;
  if (!cause_of_other_feed(*cursor, epoch, bucket).empty()) return ReaderState::other_feed;
  return cursor->phase == wire::FeedCursor::Phase::following ? ReaderState::following
                                                             : ReaderState::first_read;
}

/// Adds the readers of `page` to the feed with this index.
void add_readers(const RecordPage& page, const Epoch& epoch, std::size_t index, FeedReport& feed,
                 std::vector<PlacedReader>& placed) {
  const auto is_visible = [](char letter) { return letter > ' ' && letter <= '~'; };
  for (const PageRecord& record : page.records) {
    // No reader can have another name.
    if (record.sort_key.empty() || !std::ranges::all_of(record.sort_key, is_visible)) continue;
    auto cursor = wire::decode_feed_cursor(record.value);
    ReaderReport reader{.name = record.sort_key,
                        .state = state_of_cursor(cursor, epoch, *epoch.bucket(feed.bucket))};
    if (!reader.is_lost()) {
      reader.lag = std::chrono::milliseconds(0);
      placed.push_back({index, feed.readers.size(), *std::move(cursor)});
    }
    feed.readers.push_back(std::move(reader));
  }
  if (page.next.empty()) return;
  feed.trouble = "only the first " + std::to_string(page.records.size()) + " readers are shown";
}

/// Returns the request that the reader will send to this shard next.
wire::Notes next_request(const wire::FeedCursor& cursor, NodeId self, ShardIndex shard) {
  wire::Notes out{.bucket = cursor.bucket_id,
                  .since = cursor.since,
                  .first_partition = cursor.first_partition,
                  .end_partition = cursor.end_partition};
  const auto node = std::ranges::find(cursor.nodes, self, &wire::FeedCursor::Node::id);
  if (node != cursor.nodes.end()) {
    if (shard.value < node->places.size()) out.after = node->places[shard.value];
    out.skips_all = node->starts_at_end && out.after.log == 0;
  }
  if (cursor.phase == wire::FeedCursor::Phase::starting) out.skips_all = true;
  return out;
}

void measure_lags(const NodeStatus& status, const Source& source, WallTime now,
                  const std::vector<PlacedReader>& placed, std::vector<FeedReport>& feeds) {
  const Deadline deadline = Deadline::clock::now() + limits::admin_cursors_time;
  bool is_whole = status.shards.size() == status.shards_total;
  for (const ShardStatus& shard : status.shards) {
    std::vector<wire::Notes> asked;
    asked.reserve(placed.size());
    for (const PlacedReader& each : placed) {
      asked.push_back(next_request(each.cursor, status.node, shard.shard));
    }
    const auto answers = source.unread(shard.shard, std::move(asked), deadline);
    is_whole = is_whole && answers;
    for (std::size_t i = 0; answers && i < placed.size(); ++i) {
      ReaderReport& reader = feeds[placed[i].feed].readers[placed[i].reader];
      const Unread& unread = (*answers)[i];
      reader.lag = std::max(*reader.lag, now - unread.oldest.value_or(now));
      if (unread.has_dropped) reader.state = ReaderState::gap_ahead;
    }
  }
  for (const PlacedReader& each : placed) {
    FeedReport& feed = feeds[each.feed];
    ReaderReport& reader = feed.readers[each.reader];
    if (!is_whole) feed.trouble = "some shards did not answer in time, so lags may be higher";
    if ((!is_whole || reader.is_lost()) && reader.lag->count() == 0) reader.lag.reset();
  }
}

std::string shell_word(std::string_view text) {
  const auto is_plain = [](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           BytesView("._-").contains(letter);
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  std::string out = "'";
  for (const char letter : text) out += letter == '\'' ? "'\\''" : std::string(1, letter);
  return out + "'";
}

}  // namespace

const char* name(ReaderReport::State state) {
  constexpr const char* names[] = {"following", "first_read", "gap_ahead", "other_feed",
                                   "unreadable"};
  return names[std::to_underlying(state)];
}

std::vector<FeedReport> report_feeds(const NodeStatus& status, const Source& source, WallTime now) {
  std::vector<FeedReport> feeds;
  if (status.view == nullptr) return feeds;
  const Epoch& epoch = *status.view->epoch;
  const Bucket* cursors = epoch.bucket(cursor_bucket_name);
  const std::string no_cursors = "the cursors of the readers cannot be read: ";
  std::vector<PageRead> reads;
  std::vector<std::size_t> feed_of_read;
  for (const Bucket& bucket : epoch.buckets()) {
    if (!bucket.has_feed() || bucket.is_staging()) continue;
    feeds.push_back(notes_of(status, bucket));
    if (cursors == nullptr) continue;
    if (!has_live_majority(status, *cursors, bucket.name)) {
      feeds.back().trouble = no_cursors + "too few of their owners are alive";
      continue;
    }
    feed_of_read.push_back(feeds.size() - 1);
    reads.push_back({.bucket = cursors->id,
                     .partition_key = bucket.name,
                     .records = limits::admin_feed_readers});
  }
  if (reads.empty()) return feeds;
  const auto pages = source.read(reads, Deadline::clock::now() + limits::admin_cursors_time);
  std::vector<PlacedReader> placed;
  for (std::size_t i = 0; i < pages.size(); ++i) {
    FeedReport& feed = feeds[feed_of_read[i]];
    if (pages[i]) {
      add_readers(*pages[i], epoch, feed_of_read[i], feed, placed);
    } else {
      feed.trouble = no_cursors + pages[i].error().message;
    }
  }
  if (!placed.empty()) measure_lags(status, source, now, placed, feeds);
  return feeds;
}

std::string advice_for(const FeedReport& feed, const ReaderReport& reader) {
  if (reader.state == ReaderState::unreadable) {
    return "has a cursor that is damaged, or that a newer version wrote; to let it start anew";
  }
  const std::string or_forget = "; if it is no longer needed";
  if (reader.state == ReaderState::other_feed) {
    return "has the cursor of an earlier feed, and will read the whole bucket again" + or_forget;
  }
  if (reader.state == ReaderState::gap_ahead) {
    return "has missed notes that were dropped, and may have to read the whole bucket again" +
           or_forget;
  }
  if (!reader.lag || *reader.lag * 2 <= feed.keep) return "";
  return "is behind by more than half of the keep time; start it, or make it faster" + or_forget;
}

std::string forget_command(const FeedReport& feed, const ReaderReport& reader) {
  // A name without a part would remove all parts, also those that are in use.
  const bool has_parts = std::ranges::any_of(
      feed.readers, [&](const auto& other) { return other.name.starts_with(reader.name + '/'); });
  return "coterie changes --bucket " + shell_word(feed.bucket) + " --reader " +
         shell_word(reader.name + (has_parts ? "/1of1" : "")) + " --forget";
}

}  // namespace coterie::admin
