#include <doctest/doctest.h>

#include <set>

#include "base/limits.h"
#include "base/wire/feed_cursor.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/api/reading_limits.h"
#include "tests/unit/admin/samples.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/status_merge.h"

namespace coterie::feeds_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;
using namespace std::chrono_literals;

namespace {

const WallTime noon{1700000000000ms};

/// The sort keys of one partition key. Like a node, it may say that more follows a full page.
struct SortKeys {
  std::set<Bytes> keys;
  std::size_t records_read = 0;

  Result<RecordPage> operator()(const PageRead& read) {
    REQUIRE(read.partition_key.size() + read.from.size() <= limits::key_bytes);
    RecordPage out;
    auto at = read.cursor.empty() ? keys.lower_bound(read.from) : keys.upper_bound(read.cursor);
    for (; at != keys.end() && (read.to.empty() || *at < read.to) && out.next.empty(); ++at) {
      out.records.push_back({.sort_key = *at, .value = "v"});
      if (out.records.size() == (read.records == 0 ? 100 : read.records)) out.next = *at;
    }
    records_read += out.records.size();
    return out;
  }
};

/// Returns the status of a node whose bucket "events" has a feed of one hour.
NodeStatus status_with_feed(std::uint64_t self) {
  NodeStatus status = status_of(self);
  EpochContents contents = status.view->epoch->contents();
  contents.buckets.front().name = "events";
  contents.buckets.front().feed = {.keep = 1h, .since = 1};
  contents.buckets.push_back({.id = BucketId{2},
                              .name = std::string(cursor_bucket_name),
                              .kind = BucketKind::linearizable});
  auto view = std::make_shared<RingView>(*status.view);
  view->epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
  status.view = std::move(view);
  status.shards[1].feeds = {{.bucket = BucketId{1}, .bytes = 1000, .dropped_early = self - 1}};
  return status;
}

/// Returns a node's /v1/status, in which shard 1 says `unread` about the reader "it's/1of2".
admin_tool::Fetched status_with_reader(std::uint64_t self, const Unread& unread) {
  const NodeStatus status = status_with_feed(self);
  const Epoch& epoch = *status.view->epoch;
  const Bytes cursor = wire::encode(wire::FeedCursor{.bucket = "events",
                                                     .cluster = epoch.cluster(),
                                                     .bucket_id = BucketId{1},
                                                     .since = 1,
                                                     .end_partition = 32,
                                                     .phase = wire::FeedCursor::Phase::following,
                                                     .pass = 1,
                                                     .epoch = epoch.number()});
  Source source;
  source.read = [&cursor](const std::vector<PageRead>&, Deadline) {
    return std::vector<Result<RecordPage>>{
        RecordPage{.records = {{.sort_key = "it's/1of2", .value = cursor}}}};
  };
  source.unread = [&unread](ShardIndex shard, const std::vector<wire::Notes>&, Deadline) {
    return std::vector{shard.value == 1 ? unread : Unread()};
  };
  const auto feeds = report_feeds(status, source, noon);
  return {.status = 200,
          .body = status_document(status, judge(facts_of(status)), noon, feeds),
          .at = noon};
}

std::string lines_of_two_nodes(const Unread& first, const Unread& second) {
  const auto merged = admin_tool::merge_status(
      status_with_reader(1, first), {{to_hex(node_id(2)), status_with_reader(2, second)}});
  return admin_tool::feed_lines(admin_tool::Json::parse(merged.value()), false);
}

}  // namespace

TEST_CASE("the last records of a long range are found without reading all of it") {
  SortKeys store;
  for (int second = 0; second < 100'000; ++second) {
    store.keys.insert(std::to_string(1799950000 + second) + "/host");
  }
  const auto last = last_records(std::ref(store), {.partition_key = "key"});
  REQUIRE(last);
  CHECK(last->is_cut);
  CHECK(std::ranges::equal(last->records.begin(), last->records.end(),
                           std::prev(store.keys.end(), limits::admin_records), store.keys.end(), {},
                           &PageRecord::sort_key));
  CHECK(store.records_read < 3 * limits::admin_records);
}

TEST_CASE(
    "a range is split correctly at the longest keys, at 0xff, and at keys that are prefixes") {
  SortKeys store;
  for (std::size_t i = 1; i <= 200; ++i) {
    store.keys.insert(Bytes(i, '\0'));
    store.keys.insert(Bytes(limits::key_bytes - 2, 'a') + static_cast<char>(i + 55));
    store.keys.insert(Bytes(i, '\xff'));
  }
  const auto last = last_records(std::ref(store), {.partition_key = "k"});
  REQUIRE(last);
  CHECK_FALSE(last->is_cut);
  CHECK(std::ranges::equal(last->records, store.keys, {}, &PageRecord::sort_key));
}

TEST_CASE("status shows the highest lag of all nodes, and says what to do") {
  const std::string calm = lines_of_two_nodes({noon - 29min}, {});
  CHECK(calm.contains("2.00 kB  it's/1of2  29 min  following"));
  CHECK(calm.contains("dropped 1 note early for lack of room; raise feed.disk_percent"));
  CHECK_FALSE(calm.contains("--forget"));

  const std::string late = lines_of_two_nodes({noon - 29min}, {noon - 31min});
  CHECK(late.contains("31 min  following"));
  CHECK(late.contains("behind by more than half"));
  CHECK(late.contains(R"(coterie changes --bucket events --reader 'it'\''s/1of2' --forget)"));

  CHECK(lines_of_two_nodes({noon - 1min}, {.has_dropped = true}).contains("-  gap ahead"));
}

TEST_CASE("a node that sees no majority does not wait for the cursors") {
  NodeStatus status = status_with_feed(1);
  see(status, 2, wire::Liveness::dead);
  see(status, 3, wire::Liveness::suspect);
  CHECK(report_feeds(status, Source(), noon).at(0).trouble.ends_with("owners are alive"));
}

}  // namespace coterie::feeds_test
