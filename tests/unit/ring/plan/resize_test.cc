#include <doctest/doctest.h>

#include "ring/bucket_entries.h"
#include "ring/epoch_codec.h"
#include "ring/plan/report.h"
#include "tests/unit/ring/plan/samples.h"

namespace coterie::plan::resize_test {

using namespace samples;
using transition::Quorums;
using transition::resized;
using transition::Step;

TEST_CASE("after every resize, reads meet writes, and most and all keep their meaning") {
  for (std::uint32_t from = 1; from <= 7; ++from) {
    for (std::uint32_t to = 1; to <= 7; ++to) {
      for (std::uint32_t r = 1; r <= from; ++r) {
        for (std::uint32_t w = from + 1 - r; w <= from; ++w) {
          const auto after = resized(Quorums{r, w}, {from, to});
          CHECK((after.r <= to && after.w <= to && after.r + after.w > to));
        }
      }
      CHECK(resized(Quorums{from / 2 + 1, from / 2 + 1}, {from, to}) ==
            Quorums{to / 2 + 1, to / 2 + 1});
      if (from == 1) continue;
      CHECK(resized(Quorums{1, from}, {from, to}) == Quorums{1, to});
      CHECK(resized(Quorums{from, 1}, {from, to}) == Quorums{to, 1});
    }
  }
  CHECK(resized(Quorums{2, 4}, {5, 7}) == Quorums{2, 6});
}

TEST_CASE("one plan takes a cluster from one node to three, and only its open epochs are new") {
  const Epoch one = cluster(members(1), 16, 1, 1, 1);
  const Plan plan = planned(one, {Replicas{3}, Join{member(2)}, Join{member(3)}});
  const Bytes open = encode_epoch(plan.next);
  CHECK(open[0] == 4);
  CHECK(open.substr(42, 3) == Bytes("\1\3\0", 3));  // replicas, new replicas, no deleted bucket
  CHECK(*decode_epoch(open) == plan.next);
  CHECK(plan.next.voters().size() == 1);
  const auto report = report_of(one, plan, {});
  CHECK(report.problems.empty());
  CHECK(report.may_fail_after.nodes == 1);

  const Epoch three = finished(plan);
  CHECK(encode_epoch(three)[0] == 1);
  CHECK(three.replicas() == 3);
  CHECK(three.voters().size() == 3);
  CHECK(three.bucket("words")->w == 2);

  const Epoch aborted = stepped(stepped(plan.next, Step::abort, {}), Step::end_abort, {});
  CHECK(aborted.contents().owners == one.contents().owners);
  CHECK(aborted.contents().buckets == one.contents().buckets);
}

TEST_CASE("a resize of equal nodes keeps their load even, and gains only the additional copies") {
  for (std::uint32_t from = 1; from <= 5; ++from) {
    const Epoch base = cluster(members(8), 64, from, from / 2 + 1, from / 2 + 1);
    for (std::uint32_t to = 1; to <= 5; ++to) {
      if (to == from) continue;
      const Plan plan = planned(base, {Replicas{to}});
      const auto report = report_of(base, plan, {});
      CHECK(report.has_quorums());
      for (const auto& each : report.nodes) {
        CHECK(each.partitions_after == 8 * to);
        CHECK(each.gained == (to > from ? 8 * (to - from) : 0));
      }
      CHECK(finished(plan).replicas() == to);
    }
  }
}

TEST_CASE("a resize copies by the lowest W that a bucket has had, and then forgets it") {
  EpochContents contents = transition::following(cluster(members(3), 16, 3, 3, 1));
  REQUIRE(set_bucket(contents, "words", {.w = 3}));
  const Epoch base = *Epoch::make(contents);
  const Plan plan = planned(base, {Leave{node(3)}, Replicas{2}});
  CHECK(report_of(base, plan, {}).pairs.size() == 4);
  CHECK(finished(plan).bucket("words")->lowest_w() == 2);
}

TEST_CASE("a resize needs a valid number, enough nodes, and a ring without other changes") {
  const Epoch base = cluster(members(4), 16);
  const auto why = [](const Epoch& from, const std::vector<StagedChange>& staged) {
    const auto plan = make_plan(from, staged, {});
    return plan ? std::string() : plan.error().message;
  };
  CHECK(why(base, {Replicas{0}}).contains("from 1 to 7"));
  CHECK(why(base, {Replicas{3}}).contains("3 already"));
  CHECK(why(base, {Replicas{5}}).contains("stage a `join`"));
  CHECK(why(base, {Replicas{2}, Replicas{4}}).contains("staged already"));
  CHECK(why(base, {Replicas{4}, Leave{node(1)}}).contains("needs 4 copies"));
  CHECK(why(planned(base, {Join{member(5)}}).next, {Replicas{2}}).contains("waits for change 2"));
  CHECK(why(planned(base, {Replicas{2}}).next, {Join{member(5)}}).contains("waits for change 2"));

  EpochContents partial = transition::following(base);
  REQUIRE(transition::open_change(partial, {{PartitionId{0}, {node(1)}}}, {}));
  CHECK_FALSE(Epoch::make(partial));
}

}  // namespace coterie::plan::resize_test
