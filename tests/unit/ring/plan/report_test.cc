#include "ring/plan/report.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/limits.h"
#include "tests/unit/ring/plan/samples.h"

using namespace coterie;
using namespace coterie::plan;
using namespace coterie::plan::samples;
using coterie::plan::samples::member;

namespace {

const NodeReport& of(const PlanReport& report, NodeId id) {
  return *std::ranges::find(report.nodes, id, &NodeReport::node);
}

const StepQuorums& at(const PlanReport& report, QuorumStep step) {
  return *std::ranges::find(report.steps, step, &StepQuorums::step);
}

bool is_named(const PlanReport& report, const std::string& part) {
  return std::ranges::any_of(report.problems, [&](const std::string& problem) {
    return problem.find(part) != std::string::npos;
  });
}

PlanFacts facts_of(const Epoch& base) {
  PlanFacts facts{.partition_bytes = std::vector<std::uint64_t>(base.partitions(), 1000),
                  .free_bytes = {},
                  .bytes_a_second = 100,
                  .bytes_a_second_most = 1000,
                  .unreachable = {},
                  .unsure = {}};
  for (std::uint64_t number = 1; number <= 9; ++number) facts.free_bytes[node(number)] = 54000;
  return facts;
}

}  // namespace

TEST_CASE("the report of a join: pairs, shares, bytes, time, quorums") {
  const Epoch base = cluster(members(3));
  const Plan plan = planned(base, {Join{member(4)}});
  const PlanReport report = report_of(base, plan, facts_of(base));
  REQUIRE(report.pairs.size() == 3);
  std::uint32_t partitions = 0;
  for (const PairReport& pair : report.pairs) {
    CHECK(pair.new_owner == node(4));
    CHECK(pair.partitions == 16);
    CHECK(pair.bytes == 16000);
    partitions += pair.partitions;
  }
  CHECK(partitions + report.reordered >= report.changing);
  CHECK(report.bytes == 48000);
  CHECK(report.seconds == doctest::Approx(480));
  CHECK(report.nodes.size() == 4);
  CHECK(of(report, node(1)).lost == 16);
  CHECK(of(report, node(1)).share_before == doctest::Approx(1.0 / 3));
  CHECK(of(report, node(1)).fair_after == doctest::Approx(0.25));
  CHECK(of(report, node(4)).gained == 48);
  CHECK(of(report, node(4)).partitions_after == 48);
  CHECK(of(report, node(4)).needs.bytes() == 54000);
  CHECK(of(report, node(4)).has_room());
  CHECK(report.fullest_before.load == doctest::Approx(1));
  CHECK(report.fullest_after.load == doctest::Approx(1));
  CHECK(report.zones_violated_after == 0);
  CHECK(report.steps.size() == 5);
  CHECK(report.has_quorums());
  for (const StepQuorums& step : report.steps) CHECK(step.may_fail == 1);
  CHECK(report.problems.empty());
}

TEST_CASE("too little disk is a problem, by name") {
  const Epoch base = cluster(members(3));
  PlanFacts facts = facts_of(base);
  facts.free_bytes[node(4)] = 53999;
  const PlanReport report = report_of(base, planned(base, {Join{member(4)}}), facts);
  CHECK_FALSE(of(report, node(4)).has_room());
  CHECK(is_named(report, to_hex(node(4)) + " needs 54000 bytes of disk (48000 for data, 0 for its "
                                           "log, 6000 in reserve), but only has 53999"));
}

TEST_CASE("a new node needs room for its log, whole segments a shard, however little it gets") {
  const Epoch base = cluster(members(3));
  const Plan plan = planned(base, {Join{member(4)}});
  PlanFacts facts = facts_of(base);
  facts.shards[node(4)] = 2;
  facts.free_bytes[node(4)] = 25'000'000;
  const PlanReport report = report_of(base, plan, facts);
  CHECK(of(report, node(4)).needs.log_bytes == 6 * limits::log_segment_bytes);
  CHECK_FALSE(of(report, node(4)).has_room());
  CHECK_FALSE(report.problems.empty());
  // The new owner gets a terabyte. The log needs far less room, because its segments are used again
  // and again.
  const auto much = disk_need(1ULL << 40, 1, false);
  CHECK(much.log_bytes < 3 * limits::overlay_bytes);
  CHECK(disk_need(1ULL << 40, 1, true).log_bytes < much.log_bytes);
  CHECK(disk_need(0, 8, false).bytes() == 0);
}

TEST_CASE("the time is what was measured, but never less than the rate allows") {
  const Epoch base = cluster(members(3));
  const Plan plan = planned(base, {Join{member(4)}});
  PlanFacts facts = facts_of(base);
  CHECK(report_of(base, plan, facts).seconds_least == doctest::Approx(48));
  CHECK(report_of(base, plan, facts).seconds_most >= 4 * 48);
  facts.bytes_a_second_most = 50;
  CHECK(report_of(base, plan, facts).seconds == doctest::Approx(960));
  facts.bytes_a_second = 0;
  CHECK_FALSE(report_of(base, plan, facts).seconds.has_value());
  CHECK(report_of(base, plan, facts).seconds_least == doctest::Approx(960));
}

TEST_CASE("what is not known is left out") {
  const Epoch base = cluster(members(3));
  const PlanReport report = report_of(base, planned(base, {Join{member(4)}}), {});
  CHECK(report.bytes == 0);
  CHECK_FALSE(report.seconds.has_value());
  CHECK_FALSE(of(report, node(4)).bytes_free.has_value());
  CHECK(report.problems.empty());
}

TEST_CASE("for a dead node's copies others are the sources, as many as stand for it") {
  const Epoch base = cluster(members(5));
  const Plan plan = planned(base, {Remove{node(2)}});
  const PlanReport report = report_of(base, plan, facts_of(base));
  std::uint32_t streams = 0;
  for (const PairReport& pair : report.pairs) {
    CHECK(pair.source != node(2));
    streams += pair.partitions;
  }
  std::uint32_t gained = 0;
  for (const NodeReport& node : report.nodes) gained += node.gained;
  CHECK(streams == 2 * gained);  // each new copy reads from N - W + 1 = 2 sources
  CHECK(report.without_source == 0);
  CHECK(report.has_quorums());
  CHECK(at(report, QuorumStep::before).may_fail == 0);
  CHECK(at(report, QuorumStep::finished).may_fail == 1);
}

TEST_CASE("two of three owners dead: no quorum before, and nobody to copy from") {
  const Epoch base = cluster(members(5));
  const Plan plan = planned(base, {Remove{node(2)}, Remove{node(3)}});
  const PlanReport report = report_of(base, plan, {});
  std::uint32_t both = 0;
  for (const PartitionId partition : base.partitions_of(node(2))) {
    both += base.owns(node(3), partition) ? 1U : 0U;
  }
  REQUIRE(both > 0);
  CHECK(at(report, QuorumStep::before).without_writes == both);
  CHECK(at(report, QuorumStep::open).without_writes == both);
  CHECK(at(report, QuorumStep::cut_over).without_reads == 0);
  CHECK(at(report, QuorumStep::finished).holds());
  CHECK(report.without_source == 2 * both);
  CHECK_FALSE(report.has_quorums());
  CHECK(is_named(report, "\"before\""));
  CHECK(is_named(report, "too few live owners"));
  // Steps with the same problem are reported together. Numbers that are zero are left out.
  CHECK(is_named(report, "\"before\", \"open\""));
  CHECK_FALSE(is_named(report, ": 0"));
}

TEST_CASE("an owner that is being refilled is no source, and in no quorum") {
  const Epoch base = cluster(members(5));
  PlanFacts facts;
  facts.unsure = {{node(3), Bytes(all_partitions)}};
  CHECK(report_of(base, planned(base, {Join{member(6)}}), facts).problems.empty());
  const PlanReport report = report_of(base, planned(base, {Remove{node(2)}}), facts);
  std::uint32_t both = 0;
  for (const PartitionId partition : base.partitions_of(node(2))) {
    both += base.owns(node(3), partition) ? 1U : 0U;
  }
  REQUIRE(both > 0);
  CHECK(at(report, QuorumStep::before).without_reads == both);
  CHECK(report.without_source == both);
}

TEST_CASE("a copy without votes counts in no majority until its partition changes") {
  const Epoch base = cluster(members(5));
  PlanFacts facts;
  facts.without_votes = {{node(3), Bytes(all_partitions)}};
  const PlanReport join = report_of(base, planned(base, {Join{member(6)}}), facts);
  CHECK(join.problems.empty());
  CHECK(join.may_fail_before == Tolerance{});
  CHECK(at(join, QuorumStep::open).may_fail == 0);
  REQUIRE(join.warnings.size() == 1);
  CHECK(join.warnings[0].contains("do not vote"));
  const PlanReport removal = report_of(base, planned(base, {Remove{node(2)}}), facts);
  CHECK(at(removal, QuorumStep::before).without_writes > 0);
  CHECK(at(removal, QuorumStep::open).without_writes == 0);
  CHECK(removal.without_source == 0);
}

TEST_CASE("nodes may join while disks are full, but no plan takes further writes away") {
  const Epoch base = cluster(members(4));
  PlanFacts facts;
  facts.without_writes = {{node(1), Bytes(all_partitions)}, {node(2), Bytes(all_partitions)}};
  const PlanReport join = report_of(base, planned(base, {Join{member(5)}}), facts);
  CHECK(join.problems.empty());
  CHECK(join.may_fail_before == Tolerance{});
  CHECK(at(join, QuorumStep::open).may_fail == 0);
  CHECK(is_named(report_of(base, planned(base, {Leave{node(3)}}), facts), "full disks"));
}

TEST_CASE("who does not answer now counts against quorums") {
  const Epoch base = cluster(members(3));
  PlanFacts facts;
  facts.unreachable = {node(1)};
  const Plan plan = planned(base, {Join{member(4)}});
  CHECK(at(report_of(base, plan, facts), QuorumStep::open).may_fail == 0);
  facts.unreachable = {node(1), node(4)};
  const PlanReport report = report_of(base, plan, facts);
  CHECK(at(report, QuorumStep::before).holds());
  CHECK_FALSE(at(report, QuorumStep::open).holds());
}

TEST_CASE("reads that can miss writes are found") {
  // Each bit stands for a node. In `moving`, three nodes own the partition, and the third one hands
  // it over to a fourth node.
  const transition::Groups moving{.old_owners = 0b0111, .new_owners = 0b1011};
  const transition::Groups resting{.old_owners = 0b111};
  for (const auto step : {QuorumStep::before, QuorumStep::open, QuorumStep::cut_over,
                          QuorumStep::finished, QuorumStep::aborting}) {
    for (const auto& groups : {moving, resting}) {
      for (std::uint32_t r = 1; r <= 3; ++r) {
        for (std::uint32_t w = 1; w <= 3; ++w) {
          CHECK(reads_meet_writes(step, groups, r, w) == (r + w > 3));
        }
      }
    }
  }
}

TEST_CASE("zones that are violated, before and after") {
  const Epoch one_zone = cluster(members(6));
  EpochContents contents = one_zone.contents();
  for (Member& member : contents.members) {
    if (member.id == node(1)) member.zone = "y";
  }
  const Epoch base = *Epoch::make(contents);
  const PlanReport report = report_of(base, planned(base, {}), {});
  CHECK(report.zones_violated_before == 64 - base.partitions_of(node(1)).size());
  CHECK(report.zones_violated_after == 0);
  CHECK(of(report, node(1)).partitions_after == 64);
  // Zone y has only one node, which must therefore hold a copy of everything.
  CHECK(report.fullest_after.load == doctest::Approx(1));
}
