#include "ring/sites.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "ring/bucket_entries.h"
#include "ring/epoch_codec.h"
#include "ring/plan/report.h"
#include "ring/transition/place_quorum.h"
#include "tests/unit/ring/plan/samples.h"

namespace coterie::sites_test {
namespace {

using plan::samples::finished;
using plan::samples::node;
using plan::samples::planned;

Member in_site(std::uint64_t number, const std::string& site) {
  Member out = plan::samples::member(number, "rack" + std::to_string(number % 3));
  out.is_witness = site == "witness";
  if (!out.is_witness) out.site = site;
  return out;
}

/// Returns members with the numbers from 1 on. `nodes` says how many each site has.
std::vector<Member> members_of(std::string_view nodes) {
  std::vector<Member> out;
  const auto sites = *parse_sites(nodes);
  for (const Site& site : sites) {
    for (std::uint32_t i = 0; i < site.copies; ++i)
      out.push_back(in_site(out.size() + 1, site.name));
  }
  return out;
}

Epoch born(std::string_view nodes) {
  const auto members = members_of(nodes);
  return *first_epoch({.cluster = {.high = 1, .low = 2},
                       .partitions = 64,
                       .replicas = 3,
                       .members = members,
                       .buckets = {{.id = {}, .name = "words"}},
                       .sites = *first_sites(members, 3)});
}

plan::StagedChange copies(std::string_view text) {
  const auto sites = *parse_sites(text);
  return plan::Replicas{copies_in(sites), sites};
}

std::string refusal(const Epoch& base, const std::vector<plan::StagedChange>& staged) {
  const auto made = plan::make_plan(base, staged, {});
  return made ? "" : made.error().message;
}

}  // namespace

TEST_CASE("lists of sites are read with spaces or commas, and wrong ones are refused") {
  CHECK(text_of(*parse_sites("east=3, west=2 ")) == "east=3 west=2");
  for (const char* wrong : {"", " ", "east", "east=", "=3", "=", "3", "east=0", "east=-1",
                            "east=3x", "east=3 east=2", "a/b=1", "east=99999999999"}) {
    CAPTURE(wrong);
    CHECK(!parse_sites(wrong));
  }
  CHECK(check_sites(*parse_sites("a=3 b=3 c=3")));
  CHECK(!check_sites(*parse_sites("a=3 b=3 c=4")));
  CHECK(!check_sites(*parse_sites("a=8")));
  CHECK(!check_sites(*parse_sites("a=1 b=1 c=1 d=1 e=1 f=1")));
}

TEST_CASE("each site holds its copies, spread over its nodes and zones, and a witness holds none") {
  const Epoch epoch = born("west=6 east=2 witness=1");
  CHECK(text_of(epoch.sites()) == "west=3 east=2");
  CHECK(epoch.buckets().front().w == 3);
  for (std::uint64_t number = 1; number <= 9; ++number) {
    CHECK(epoch.partitions_of(node(number)).size() == (number <= 6 ? 32 : number <= 8 ? 64 : 0));
  }
  std::map<std::string, int> zones;
  for (const NodeId owner : epoch.owners(PartitionId{5}))
    ++zones[epoch.member(owner)->whole_zone()];
  CHECK(zones.size() == 5);
  CHECK(std::ranges::count(epoch.preference_list(PartitionId{0}, 9), node(9)) == 0);
  CHECK(decode_epoch(encode_epoch(epoch))->contents() == epoch.contents());

  EpochContents mixed = epoch.contents();
  std::swap(mixed.owners[0], mixed.owners[4]);
  CHECK(!Epoch::make(mixed));
}

TEST_CASE("with three sites or a witness, the voters keep a majority without any one site") {
  for (const char* nodes :
       {"a=3 b=3 witness=1", "a=9 b=1 witness=1", "a=3 b=2 witness=1", "a=5 b=2 c=1"}) {
    CAPTURE(nodes);
    const Epoch epoch = born(nodes);
    std::map<std::string, std::size_t> votes;
    for (const NodeId voter : epoch.voters()) ++votes[epoch.member(voter)->site];
    for (const auto& [site, count] : votes) CHECK(2 * count < epoch.voters().size());
  }
}

TEST_CASE("a ring without sites gets a second site, and its members become the first") {
  const Epoch base = plan::samples::cluster(plan::samples::members(3));
  std::vector<plan::StagedChange> staged;
  for (std::uint64_t number = 4; number <= 6; ++number)
    staged.emplace_back(plan::Join{in_site(number, "west")});
  CHECK(refusal(base, staged).contains("stage the copies of each site"));
  staged.push_back(copies("east=3 west=3"));
  const plan::Plan made = planned(base, staged);
  CHECK(decode_epoch(encode_epoch(made.next))->contents() == made.next.contents());
  const auto report =
      plan::report_of(base, made, {.partition_bytes = std::vector<std::uint64_t>(64, 10)});
  CHECK(report.bytes_between_sites == 64 * 10 * 3);  // each new copy crosses once
  CHECK(report.steps.front().may_fail == 1);
  const Epoch after = finished(made);
  CHECK(text_of(after.sites()) == "east=3 west=3");
  CHECK(after.member(node(1))->site == "east");
  CHECK(refusal(after, {plan::Replicas{3}}).contains("replicas east=3 west=3"));
  CHECK(refusal(after, {copies("west=3 east=3")}).contains("already"));
  CHECK(refusal(after, {copies("east=4 west=2")}).contains("site east needs 4 nodes"));
  CHECK(refusal(after, {plan::Resite{node(1), "west"}}).contains("let it leave"));
  CHECK(refusal(after, {plan::Join{in_site(7, "")}}).contains("is in no site"));
  CHECK(refusal(after, {plan::Join{in_site(7, "north")}}).contains("holds no copies"));
}

TEST_CASE("other numbers for the sites are a resize, although the total stays") {
  const Epoch base = finished(planned(born("east=3 west=3"), {copies("east=3 west=2")}));
  const plan::Plan made = planned(base, {copies("west=3 east=2")});
  CHECK(made.next.is_resizing());
  CHECK(made.next.at(PartitionId{0}).is_resizing());
  CHECK(text_of(finished(made).sites()) == "east=2 west=3");
  const Epoch aborting = plan::samples::stepped(made.next, transition::Step::abort, {});
  const Epoch aborted = plan::samples::stepped(aborting, transition::Step::end_abort, {});
  CHECK(text_of(aborted.new_sites()) == "east=3 west=2");
}

TEST_CASE("a node that joins takes copies only from its site, and a site without copies leaves") {
  const Epoch base = born("a=3 b=3 c=3");
  const plan::Plan joins = planned(base, {plan::Join{in_site(10, "b")}});
  const auto report =
      plan::report_of(base, joins, {.partition_bytes = std::vector<std::uint64_t>(64, 10)});
  CHECK(report.bytes > 0);
  CHECK(report.bytes_between_sites == 0);
  CHECK(report.steps.front().sites_that_may_fail == std::vector<std::string>{"a", "b", "c"});
  const plan::Plan leaves = planned(base, {copies("a=3 c=3")});
  CHECK(plan::report_of(base, leaves, {}).steps[3].sites_that_may_fail.empty());
  CHECK(finished(leaves).members().size() == 6);
}

TEST_CASE("local needs a majority in the own site, and each in every site") {
  const Epoch epoch = born("east=3 west=3");
  const auto groups = transition::groups_of(epoch.at(PartitionId{0}), "west");
  const auto quorum = [&groups](SiteQuorum sites) {
    return transition::PlaceQuorum::of_write(groups, groups.needed_for(sites));
  };
  CHECK(quorum(SiteQuorum::local).is_reached(0b110'000));
  CHECK(!quorum(SiteQuorum::local).is_reached(0b100'111));
  CHECK(quorum(SiteQuorum::local).worth_asking(0b100'000) == 0b111'000);
  CHECK(quorum(SiteQuorum::each).is_reached(0b011'101));
  CHECK(!quorum(SiteQuorum::each).is_reached(0b111'001));
  CHECK(groups.sure_of_each().of_old == 5);
}

TEST_CASE("a bucket gets or loses local quorums only while there is one site") {
  const BucketSettings local{.r = {}, .w = 1, .default_ttl = {}, .w_sites = SiteQuorum::local};
  EpochContents two = transition::following(born("east=3 west=3"));
  CHECK(set_bucket(two, "words", local).error().message.contains("while the cluster has one site"));

  const Epoch base = born("east=3");
  EpochContents one = transition::following(base);
  REQUIRE(set_bucket(one, "words", local));
  CHECK(one.buckets.front().r_sites == SiteQuorum::local);
  CHECK(check_succession(base, *Epoch::make(one)));
  REQUIRE(set_bucket(one, "words", {.r = {}, .w = 3, .default_ttl = {}}));
  CHECK(one.buckets.front().r_sites == SiteQuorum::none);
}

}  // namespace coterie::sites_test
