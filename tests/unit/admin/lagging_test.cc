// Tests of the texts about copies that differ: in the status of a node, and in `explain` for one
// record.

#include "node/ports/admin/health/lagging.h"

#include <doctest/doctest.h>

#include "node/ports/admin/api/versions.h"
#include "storage/records/record.h"
#include "tests/unit/admin/samples.h"

namespace coterie::lagging_test {

using namespace coterie::admin;
using namespace coterie::admin_samples;
using namespace std::chrono_literals;
using State = transfer::HandoffStatus::State;

namespace {

// This is 2023-11-14 22:13:20 UTC.
const WallTime now{1700000000000ms};

/// Returns the status of a node 1 that has hints for node 2. The oldest hint is `ago` old.
NodeStatus with_hints(std::chrono::seconds ago, State state, const std::string& why) {
  NodeStatus status = status_of();
  for (auto& shard : status.shards) shard.wall = now;
  status.shards[1].handoff.targets = {
      {.target = node_id(2), .hints = 3, .oldest = now - ago, .state = state, .why = why}};
  return status;
}

Verdict verdict_of(const NodeStatus& status) {
  return judge(facts_of(status));
}

Record record(const std::vector<std::pair<std::uint64_t, std::chrono::seconds>>& writes) {
  Record out;
  for (const auto& [actor, ago] : writes) {
    const Dot dot{.actor = ActorId{actor}, .sequence = 1};
    const auto written = (now - ago).time_since_epoch();
    const auto ms = static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(written).count());
    out.context.add(dot);
    out.siblings.push_back({.dot = dot, .timestamp = {ms << 16}, .value = "v"});
  }
  return out;
}

Inspection holding(std::uint64_t node, const Record& record) {
  return {.node = node_id(node),
          .found = LocalCopies::Inspected{.record = encode_record("k", record)}};
}

}  // namespace

TEST_CASE("an owner that missed writes: not all is well, and after a while that is trouble") {
  const auto sent = verdict_of(with_hints(2s, State::replaying, ""));
  CHECK(sent.level == Level::ok);
  CHECK(sent.text ==
        "node 11111111 keeps 3 writes that node 22222222 missed; it is sending them now");
  const auto cut_off =
      verdict_of(with_hints(40s, State::unreachable, "the target's peer port cannot be reached"));
  CHECK(cut_off.level == Level::degraded);
  CHECK(cut_off.text ==
        "node 11111111 keeps 3 writes that node 22222222 missed; it cannot send them yet: the "
        "target's peer port cannot be reached; `cluster-admin handoff` shows more");
  // Another message already says that the node is away.
  CHECK(verdict_of(with_hints(40s, State::away, "")).problems.empty());
}

TEST_CASE("copies that must be compared: not all is well until they have been") {
  auto status = with_hints(0s, State::away, "");
  auto& handoff = status.shards[0].handoff;
  handoff.marked_partitions = 5;
  handoff.marked_since = now - 1s;
  const auto fresh = verdict_of(status);
  CHECK(fresh.level == Level::ok);
  CHECK(fresh.text ==
        "node 11111111: copies of 5 partitions may differ from those of other owners; they are "
        "being compared");
  handoff.marked_since = now - 60s;
  CHECK(verdict_of(status).level == Level::degraded);
  handoff.marked_since = now - 1s;
  status.config.anti_entropy.enabled = false;
  const auto off = verdict_of(status);
  CHECK(off.level == Level::degraded);
  CHECK(off.text.ends_with("anti-entropy is off or paused; run `cluster-admin repair`"));
}

TEST_CASE("explain: what each copy lacks, in words") {
  const auto lacks = [](const std::vector<Inspection>& owners) {
    std::vector<std::string> out;
    for (const auto& each : lacking_versions("k", owners, now)) out.push_back(each.value_or("-"));
    return out;
  };
  using Words = std::vector<std::string>;
  auto newer = record({{1, 600s}, {2, 20s}});
  newer.siblings = {newer.siblings[1]};  // the second write has replaced the first one
  const auto older = record({{1, 600s}});
  CHECK(lacks({holding(1, newer), holding(2, older), holding(3, newer)}) ==
        Words{"-", "has an older version: the write of 22:13:00 UTC is missing", "-"});
  const Inspection absent{.node = node_id(3), .found = LocalCopies::Inspected{}};
  const Inspection silent{.node = node_id(3), .found = fail(ErrorCode::unavailable, "silence")};
  CHECK(lacks({holding(1, newer), absent, silent}) ==
        Words{"-", "has no such record: the write of 22:13:00 UTC is missing", "-"});
  // Each of the two copies has a write that the other one lacks.
  CHECK(lacks({holding(1, record({{1, 0s}})), holding(2, record({{2, 24h}}))}) ==
        Words{"has an older version: the write of 2023-11-13 22:13:20 UTC is missing",
              "has an older version: the write of 22:13:20 UTC is missing"});
  CHECK(lacks({holding(1, record({{1, 0s}, {2, 1s}})), absent}) ==
        Words{"-", "has no such record: 2 writes are missing, the last one of 22:13:20 UTC"});
  auto deleted = record({{1, 600s}, {2, 20s}});
  deleted.siblings.clear();
  CHECK(lacks({holding(1, deleted), holding(2, older)}) ==
        Words{"-", "has an older version: a delete is missing"});
  const Inspection damaged{.node = node_id(2), .found = LocalCopies::Inspected{.record = "?"}};
  CHECK(lacks({holding(1, older), damaged}) == Words{"-", "has a damaged record"});
}

}  // namespace coterie::lagging_test
