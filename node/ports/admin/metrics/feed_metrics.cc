#include "node/ports/admin/metrics/feed_metrics.h"

namespace coterie::admin {

void write_feeds(Page& page, std::span<const FeedReport> feeds) {
  const auto each_feed = [&](std::string_view metric, std::string_view help,
                             std::uint64_t (*figure)(const FeedReport&)) {
    page.head(metric, metric.ends_with("_total") ? "counter" : "gauge", help);
    for (const auto& feed : feeds) page.line(metric, label("bucket", feed.bucket), figure(feed));
  };
  each_feed("feed_keep_seconds", "Time for which a change feed keeps its notes.",
            [](const FeedReport& feed) { return static_cast<std::uint64_t>(feed.keep.count()); });
  each_feed("feed_notes", "Notes of a change feed on this node.",
            [](const FeedReport& feed) { return feed.notes; });
  each_feed("feed_note_bytes", "Size of the notes of a change feed on this node.",
            [](const FeedReport& feed) { return feed.bytes; });
  each_feed("feed_notes_dropped_early_total",
            "Notes that this node dropped before their time, for lack of room.",
            [](const FeedReport& feed) { return feed.dropped_early; });
  each_feed("feed_readers_incomplete",
            "1 if this node could not measure all named readers of a feed, otherwise 0.",
            [](const FeedReport& feed) -> std::uint64_t { return feed.trouble.empty() ? 0 : 1; });
  const auto labels = [](const FeedReport& feed, const ReaderReport& reader) {
    return label("bucket", feed.bucket) + ',' + label("reader", reader.name);
  };
  page.head("feed_reader_lag_seconds", "gauge",
            "Age of the oldest change in this node's notes that a named reader has not read.");
  for (const FeedReport& feed : feeds) {
    for (const ReaderReport& reader : feed.readers) {
      if (!reader.lag) continue;
      page.line("feed_reader_lag_seconds", labels(feed, reader),
                std::chrono::duration<double>(*reader.lag).count());
    }
  }
  page.head("feed_reader_state", "gauge",
            "1 for the state of a named reader: following, first_read, gap_ahead, other_feed or "
            "unreadable.");
  for (const FeedReport& feed : feeds) {
    for (const ReaderReport& reader : feed.readers) {
      page.line("feed_reader_state",
                labels(feed, reader) + ',' + label("state", name(reader.state)), 1);
    }
  }
}

}  // namespace coterie::admin
