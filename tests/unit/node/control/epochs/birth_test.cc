#include "node/control/epochs/birth.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tests/unit/node/samples.h"

using namespace coterie;

namespace {

Birth member(std::size_t index, Config config) {
  return Birth({.self = node_id(index + 1), .config = std::move(config)}, Random(index));
}

Birth member(std::size_t index) {
  return member(index, sample_config(index));
}

Address gossip_address(std::size_t index) {
  return sample_config(index).doors.gossip;
}

/// Tells `first` the states of all members. Returns the first epoch that it proposes, which is not
/// durable yet.
std::shared_ptr<const Epoch> proposal_of(Birth& first) {
  for (std::size_t i = 0; i < 3; ++i) {
    const Birth other = member(i);
    first.on_info(gossip_address(i), other.info(true));
  }
  return first.take_proposal();
}

bool mentions(const std::vector<std::string>& lines, const std::string& part) {
  return std::ranges::any_of(
      lines, [&part](const auto& line) { return line.find(part) != std::string::npos; });
}

}  // namespace

TEST_CASE("the first of the list proposes, and only it") {
  CHECK(member(0).is_proposer());
  CHECK_FALSE(member(1).is_proposer());
  CHECK(member(0).questions().size() == 3);
  CHECK(member(1).questions().empty());
  CHECK(mentions(member(1).blockers(), "waiting for 127.0.0.1:7402"));
}

TEST_CASE("an epoch is proposed once every member is empty and configured alike") {
  Birth first = member(0);
  const Birth second = member(1);
  first.on_info(gossip_address(0), first.info(true));
  first.on_info(gossip_address(1), second.info(true));
  CHECK(first.take_proposal() == nullptr);
  CHECK(first.questions().size() == 3);
  const Birth third = member(2);
  first.on_info(gossip_address(2), third.info(true));
  const auto epoch = first.take_proposal();
  REQUIRE(epoch != nullptr);
  CHECK(epoch->members().size() == 3);
  CHECK(epoch->replicas() == 3);
  CHECK(second.admits(*epoch));
  CHECK(third.admits(*epoch));
}

TEST_CASE("the first epoch tells the founders if only some of them require accounts") {
  for (const unsigned requiring : {0b000U, 0b001U, 0b110U, 0b111U}) {
    const auto founder = [requiring](std::size_t index) {
      Config config = sample_config(index);
      if (((requiring >> index) & 1U) != 0) config.accounts.mode = AccountsMode::required;
      return member(index, config);
    };
    Birth first = founder(0);
    for (std::size_t i = 0; i < 3; ++i) first.on_info(gossip_address(i), founder(i).info(true));
    const auto epoch = first.take_proposal();
    REQUIRE(epoch != nullptr);
    CHECK((epoch->bucket(system_bucket_name) != nullptr) == (requiring != 0 && requiring != 0b111));
    for (std::size_t i = 0; i < 3; ++i) CHECK(founder(i).admits(*epoch));
  }
}

TEST_CASE("it is asked about only once it is durable, and decided once all keep it") {
  Birth first = member(0);
  const auto epoch = proposal_of(first);
  REQUIRE(epoch != nullptr);
  first.resume(epoch);
  for (const auto& question : first.questions()) CHECK(question.ask == Birth::Ask::accept);
  first.on_accepted(gossip_address(0));
  first.on_accepted(gossip_address(1));
  CHECK(first.decided() == nullptr);
  first.on_accepted(gossip_address(2));
  CHECK(first.decided() == epoch);
}

TEST_CASE("a proposal of an earlier run is the only one handed out") {
  Birth first = member(0);
  const auto epoch = proposal_of(first);
  Birth again = member(0);
  again.resume(epoch);
  CHECK(proposal_of(again) == nullptr);
  CHECK(again.proposal() == epoch);
}

TEST_CASE("a member that has data or another configuration stops the birth and is named") {
  Birth first = member(0);
  const Birth second = member(1);
  first.on_info(gossip_address(0), first.info(true));
  first.on_info(gossip_address(1), second.info(false));
  Config odd = sample_config(2);
  odd.cluster.replicas = 2;
  const Birth third = member(2, odd);
  first.on_info(gossip_address(2), third.info(true));
  CHECK(first.take_proposal() == nullptr);
  CHECK(mentions(first.blockers(), "127.0.0.1:7412 belongs to a cluster already"));
  CHECK(mentions(first.blockers(), "127.0.0.1:7422 has another configuration"));
  CHECK_FALSE(mentions(first.blockers(), "127.0.0.1:7402"));

  // Both obstacles are gone: member 1 belongs to no cluster, and member 2 has the right
  // configuration.
  first.on_info(gossip_address(1), second.info(true));
  const Birth mended = member(2);
  first.on_info(gossip_address(2), mended.info(true));
  CHECK(first.take_proposal() != nullptr);
}

TEST_CASE("one that does not answer is named") {
  Birth first = member(0);
  first.on_info(gossip_address(1), fail(ErrorCode::unavailable, "nobody listens"));
  CHECK(mentions(first.blockers(), "127.0.0.1:7412 does not answer: nobody listens"));
}

TEST_CASE("an epoch without this node, or of another configuration, is not kept") {
  Birth first = member(0);
  const auto epoch = proposal_of(first);
  const Birth stranger({.self = node_id(99), .config = sample_config(1)}, Random(1));
  CHECK_FALSE(stranger.admits(*epoch));
  Config odd = sample_config(1);
  odd.cluster.partitions = 32;
  CHECK_FALSE(member(1, odd).admits(*epoch));
}

TEST_CASE("the first epoch has the Redis settings on which the founders agree, unless one is old") {
  // The proposer has no Redis port.
  const auto founder = [](std::size_t index) {
    Config config = sample_config(index);
    config.buckets = {{.id = BucketId{1}, .name = "a", .kind = BucketKind::linearizable},
                      {.id = BucketId{2}, .name = "b", .kind = BucketKind::linearizable},
                      {.id = BucketId{3}, .name = "c", .kind = BucketKind::linearizable}};
    if (index == 0) return member(index, config);
    config.redis = {.listen = Address{.host = "127.0.0.1", .port = 6379},
                    .databases = {"c", "b", "a"},
                    .atomic = {"a"}};
    if (index == 2) config.redis.atomic.emplace_back("b");
    return member(index, config);
  };
  for (const bool has_old : {false, true}) {
    Birth first = founder(0);
    for (std::size_t i = 0; i < 3; ++i) {
      const Birth other = founder(i);
      auto info = other.info(true);
      if (has_old && i == 2) info.settings = {};
      first.on_info(gossip_address(i), info);
    }
    const auto epoch = first.take_proposal();
    REQUIRE(epoch != nullptr);
    for (std::size_t i = 0; i < 3; ++i) CHECK(founder(i).admits(*epoch));
    CHECK(epoch->contents().has_transactions == !has_old);
    CHECK(std::ranges::count_if(epoch->buckets(), &Bucket::has_database_settings) ==
          (has_old ? 0 : 2));
    if (has_old) continue;
    CHECK(epoch->bucket("a")->database_number == 2U);
    CHECK(epoch->bucket("a")->key_layout == KeyLayout::atomic);
    CHECK(epoch->bucket("c")->key_layout == KeyLayout::tags);
  }
}

TEST_CASE("the files of the founders may give a bucket a feed") {
  const auto founder = [](std::size_t index) {
    Config config = sample_config(index);
    config.buckets.at(0).feed.keep = std::chrono::hours(1);
    return member(index, config);
  };
  Birth first = founder(0);
  for (std::size_t i = 0; i < 3; ++i) first.on_info(gossip_address(i), founder(i).info(true));
  const auto epoch = first.take_proposal();
  REQUIRE(epoch != nullptr);
  CHECK(founder(1).admits(*epoch));
  CHECK_FALSE(member(1).admits(*epoch));
}

TEST_CASE("members are asked again until all have answered: one may have been emptied since") {
  Birth first = member(0);
  first.on_info(gossip_address(0), first.info(true));
  first.on_info(gossip_address(1), member(1).info(true));
  CHECK(first.questions().size() == 3);
  const Birth emptied({.self = node_id(22), .config = sample_config(1)}, Random(1));
  first.on_info(gossip_address(1), emptied.info(true));
  first.on_info(gossip_address(2), member(2).info(true));
  const auto epoch = first.take_proposal();
  REQUIRE(epoch != nullptr);
  CHECK(emptied.admits(*epoch));
}

TEST_CASE("a proposal that could not be kept is made anew") {
  Birth first = member(0);
  REQUIRE(proposal_of(first) != nullptr);
  CHECK(first.questions().size() == 3);
  CHECK(first.take_proposal() == nullptr);
  CHECK(proposal_of(first) != nullptr);
}

TEST_CASE("a member that does not keep the proposal is named, with its reason") {
  Birth first = member(0);
  first.resume(proposal_of(first));
  first.on_refused(gossip_address(1), "the epoch does not contain this node");
  CHECK(mentions(first.blockers(),
                 "127.0.0.1:7412 does not accept the first epoch: the epoch does not"));
  first.on_accepted(gossip_address(1));
  CHECK_FALSE(mentions(first.blockers(), "127.0.0.1:7412"));
}
