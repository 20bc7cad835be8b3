#include "node/ports/admin/metrics/feature_metrics.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/env/posix/system.h"
#include "node/ports/admin/api/autopilot_admin.h"
#include "node/ports/admin/health/tenants.h"
#include "node/ports/admin/indexes/index_reports.h"
#include "ring/autopilot/budget.h"

namespace coterie::admin {
namespace {

void write_tls(Page& page, const TlsStatus& tls) {
  const std::string expiry = "tls_certificate_expiry_timestamp_seconds";
  page.head(expiry, "gauge",
            "Time when the first certificate of a file expires, in seconds since 1970.");
  for (const auto& [what, expires] : tls.certificates) {
    page.line(expiry, label("certificate", what),
              std::chrono::floor<std::chrono::seconds>(expires).time_since_epoch().count());
  }
  page.counter("tls_handshakes_total", "TLS handshakes that were completed.", tls.handshakes);
  page.counter("tls_refusals_total",
               "Connections that ended because TLS failed or was missing. The log says why.",
               tls.refused);
  page.counter("tls_plain_connections_total",
               "Connections without TLS that the node accepted in the modes accept and send.",
               tls.plain);
  page.gauge(
      "tls_reload_failed",
      "1 if the node refuses its changed certificate files and keeps the old ones, otherwise 0.",
      tls.reload_error.empty() ? 0 : 1);
}

void write_files(Page& page, const FileStatus& files) {
  page.head("s3_requests_total", "counter",
            "Answers of the S3 port, by operation and result: good, refused (the request was "
            "wrong) or failed.");
  for (const auto& [operation, answers] : files.answers) {
    for (const auto& [result, count] : {std::pair{"good", answers.good},
                                        {"refused", answers.refused},
                                        {"failed", answers.failed}}) {
      page.line("s3_requests_total", label("operation", operation) + ',' + label("result", result),
                count);
    }
  }
  page.counter("s3_received_bytes_total", "Bytes that S3 clients have sent.", files.received_bytes);
  page.counter("s3_sent_bytes_total", "Bytes sent to S3 clients.", files.sent_bytes);
  page.counter("s3_collected_blocks_total", "Blocks of garbage that this node has erased.",
               files.collected_blocks);
  page.counter("s3_swept_blocks_total", "Blocks without an upload that this node has erased.",
               files.swept_blocks);
  page.gauge("s3_collector_failing", "1 if this node could not collect garbage in its last round.",
             files.trouble.empty() ? 0 : 1);
  const auto each_bucket = [&](std::string_view name, const std::string& help,
                               std::uint64_t FileStatus::Bucket::*size) {
    page.head(name, "gauge", help + " One node reports each S3 bucket.");
    if (files.buckets == nullptr) return;
    for (const FileStatus::Bucket& bucket : *files.buckets) {
      if (bucket.is_tended_here) page.line(name, label("bucket", bucket.name), bucket.*size);
    }
  };
  each_bucket("s3_objects", "Number of objects.", &FileStatus::Bucket::objects);
  each_bucket("s3_object_bytes", "Size of one copy of the objects.", &FileStatus::Bucket::bytes);
  each_bucket("s3_unfinished_bytes", "Size of the parts of unfinished multipart uploads.",
              &FileStatus::Bucket::unfinished_bytes);
  each_bucket("s3_old_versions", "Number of old versions and delete markers.",
              &FileStatus::Bucket::old_versions);
  each_bucket("s3_old_bytes", "Size of one copy of the old versions.",
              &FileStatus::Bucket::old_bytes);
  each_bucket("s3_max_bytes", "The size limit, or 0 if there is none.",
              &FileStatus::Bucket::max_bytes);
  each_bucket("s3_garbage_bytes", "Size of the blocks that wait to be erased.",
              &FileStatus::Bucket::garbage_bytes);
}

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
      page.line("feed_reader_lag_seconds", labels(feed, reader), in_seconds(*reader.lag));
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

void write_buckets(Page& page, std::span<const BucketReport> buckets) {
  const auto each_bucket = [&](std::string_view metric, std::string_view help,
                               std::uint64_t (*figure)(const BucketReport&)) {
    page.head(metric, "gauge", help);
    for (const auto& each : buckets) {
      page.line(metric, label("bucket", each.bucket.name), figure(each));
    }
  };
  each_bucket("bucket_keys",
              "Keys of a bucket in the whole cluster. Each node reports all of them.",
              [](const BucketReport& each) { return each.count.keys; });
  each_bucket("bucket_bytes", "Size of a bucket in the whole cluster, as its limit counts it.",
              [](const BucketReport& each) { return each.count.bytes; });
  each_bucket("bucket_max_bytes", "Size limit of a bucket, or 0 if it has none.",
              [](const BucketReport& each) { return each.bucket.max_bytes; });
  each_bucket("bucket_full", "1 if a bucket refuses further data at its size limit, otherwise 0.",
              [](const BucketReport& each) -> std::uint64_t { return each.is_full ? 1 : 0; });
}

/// Writes the rate limits, and how this node has held back each bucket.
void write_tenants(Page& page, const NodeStatus& status) {
  // Write no values if a shard has not answered. A partial sum would look like a counter reset.
  const bool is_complete = status.view != nullptr && status.shards.size() == status.shards_total;
  std::vector<const Bucket*> buckets;
  for (const Bucket& bucket : is_complete ? status.view->epoch->buckets() : std::span<Bucket>()) {
    if (!bucket.is_system()) buckets.push_back(&bucket);
  }
  HeldBackBuckets held = held_back_in(status.shards);
  const auto each_bucket = [&](std::string_view metric, std::string_view help, auto figure) {
    page.head(metric, metric.ends_with("_total") ? "counter" : "gauge", help);
    for (const Bucket* each : buckets)
      page.line(metric, label("bucket", each->name), figure(*each));
  };
  each_bucket("bucket_max_requests_per_second",
              "Limit for the requests of a bucket in the whole cluster, or 0 if it has none.",
              [](const Bucket& each) { return each.max_requests_per_second; });
  each_bucket("bucket_max_bytes_per_second",
              "Limit for the traffic of a bucket in the whole cluster, or 0 if it has none.",
              [](const Bucket& each) { return each.max_bytes_per_second; });
  each_bucket("bucket_requests_rate_limited_total",
              "Requests that this node refused at the rate limit of their bucket.",
              [&](const Bucket& each) { return held[each.id].rate_limited; });
  each_bucket("bucket_requests_delayed_total",
              "Requests that waited at this node, so that other buckets had their share.",
              [&](const Bucket& each) { return held[each.id].delayed; });
  each_bucket("bucket_requests_refused_total",
              "Requests that this node refused, because their bucket exceeded its share.",
              [&](const Bucket& each) { return held[each.id].refused; });
  page.head("bucket_held_back", "gauge",
            "1 while this node holds a bucket back, otherwise 0. The reason is its rate limit "
            "(rate), or its share of a busy shard (share).");
  for (const Bucket* each : buckets) {
    const auto line = [&](std::string_view reason, bool is_held) {
      page.line("bucket_held_back", label("bucket", each->name) + "," + label("reason", reason),
                is_held ? 1 : 0);
    };
    line("rate", held[each->id].is_over_rate && each->has_max_rate());
    line("share", held[each->id].is_over_share);
  }
}

void write_index_metrics(Page& page, const NodeStatus& status) {
  // A sum without a silent shard would show a drop that has not happened.
  const bool is_complete = status.view != nullptr && status.shards.size() >= status.shards_total;
  IndexTotals totals = index_totals_of(status);
  const auto each_index = [&](std::string_view metric, std::string_view help,
                              std::int64_t (*figure)(const index::Status&)) {
    page.head(metric, "gauge", help);
    if (!is_complete) return;
    for (const Bucket& bucket : status.view->epoch->buckets()) {
      for (const Index& each : bucket.indexes) {
        page.line(metric, label("bucket", bucket.name) + ',' + label("index", each.name),
                  std::max<std::int64_t>(figure(totals[each.id]), 0));
      }
    }
  };
  each_index("index_entries", "Entries of an index on this node.",
             [](const index::Status& sum) { return sum.counts.entries; });
  each_index("index_bytes", "Size of the entries of an index on this node.",
             [](const index::Status& sum) { return sum.counts.bytes; });
  each_index("index_missing_records", "Records on this node whose value lacks a field of an index.",
             [](const index::Status& sum) { return sum.counts.missing; });
  each_index("index_built", "1 if all shards of this node have built an index, otherwise 0.",
             [](const index::Status& sum) -> std::int64_t {
               using enum index::Status::State;
               return sum.state == ready || sum.state == overfull ? 1 : 0;
             });
}

/// Most of these metrics exist only once the node has an epoch.
void write_autopilot(Page& page, const NodeStatus& status, WallTime now) {
  using autopilot::ActionKind;
  const bool hears_member = std::ranges::any_of(status.names.all(), [](const auto& entry) {
    return entry.second.is_member && entry.second.is_alive;
  });
  page.gauge("autopilot_spare", "1 if this node has node.spare, hears a member, and waits.",
             status.view == nullptr && status.config.node.is_spare && hears_member ? 1 : 0);
  if (status.view == nullptr) return;
  const autopilot::State& state = status.view->epoch->autopilot();
  page.gauge("autopilot_acts", "1 if the autopilot is on and does not only advise, otherwise 0.",
             state.policy.is_on() && !state.policy.is_dry_run ? 1 : 0);
  page.head("autopilot_recent_actions", "gauge", "Actions of the autopilot in the last 24 hours.");
  for (auto number = std::to_underlying(ActionKind::join);
       number <= std::to_underlying(ActionKind::stop); ++number) {
    const auto kind = static_cast<ActionKind>(number);
    page.line("autopilot_recent_actions", label("kind", name(kind)),
              std::ranges::count_if(state.actions, [&](const autopilot::Action& action) {
                return action.kind == kind && is_of_last_day(action, now);
              }));
  }
  page.gauge("autopilot_moved_ratio",
             "Share of all copies that the autopilot has moved in the last 24 hours.",
             static_cast<double>(autopilot::moved_today(state, now)) / autopilot::million);
  page.head("autopilot_holds", "gauge",
            "Reasons why the autopilot does not act. Only one member reports them.");
  const auto* holds = fresh_holds(status);
  if (holds == nullptr) return;
  std::map<std::string, int> counts;
  for (const autopilot::Hold& hold : *holds) {
    ++counts[label("code", hold.code) + ',' +
             label("needs_operator", hold.needs_operator ? "true" : "false")];
  }
  for (const auto& [labels, count] : counts) page.line("autopilot_holds", labels, count);
}

}  // namespace

void write_features(Page& page, const NodeStatus& status, std::span<const FeedReport> feeds,
                    std::span<const BucketReport> buckets) {
  write_tls(page, status.tls);
  write_files(page, status.files);
  write_feeds(page, feeds);
  write_buckets(page, buckets);
  write_index_metrics(page, status);
  write_tenants(page, status);
  write_autopilot(page, status, SystemClock().wall_now());
}

}  // namespace coterie::admin
