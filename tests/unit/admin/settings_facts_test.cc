#include "node/ports/admin/health/settings_facts.h"

#include <doctest/doctest.h>

#include "node/control/orders/settings_survey.h"
#include "tests/unit/admin/samples.h"

namespace coterie::settings_facts_test {
namespace {

using namespace coterie::admin;

/// Judges three nodes. The first one has the configuration `one`, and the others have `rest`.
std::vector<Problem> problems_with(const Config& one, const Config& rest) {
  RingView view{.epoch = admin_samples::epoch_of(3, {"a", "b", "c"})};
  for (const Member& member : view.epoch->members()) {
    const Config& config = view.peers.empty() ? one : rest;
    view.peers.push_back(
        {.node = member.id,
         .liveness = wire::Liveness::alive,
         .settings = std::make_shared<SharedSettings>(shared_settings_of(config))});
  }
  std::vector<Problem> out;
  judge_settings({.view = std::make_shared<RingView>(view)}, out);
  return out;
}

}  // namespace

TEST_CASE("settings that differ are named with their values and nodes") {
  Config other;
  other.log.level = "debug";
  other.node.weight = 2;
  CHECK(problems_with(other, {}).empty());
  other.limits.value_bytes = 5;
  other.purge.enabled = false;
  const auto problems = problems_with(other, {});
  REQUIRE(problems.size() == 2);
  CHECK(problems[0].level == Level::degraded);
  CHECK(problems[0].text.starts_with("limits.value_bytes is 1048576 at nodes "));
  CHECK(problems[0].text.contains(" but 5 at node "));
  CHECK(problems[1].text.starts_with("purge.enabled is false at node "));
}

TEST_CASE("settings of ports are compared among the nodes that use them") {
  Config other;
  other.redis.listen = Address{.host = "127.0.0.1", .port = 6379};
  other.redis.databases.clear();
  const Config rest = other;
  other.redis.route_to_owners = true;
  CHECK(problems_with(other, {}).empty());
  other.s3.garbage_wait_seconds = 5;
  CHECK(problems_with(other, {}).size() == 1);
  const auto problems = problems_with(other, rest);
  REQUIRE(problems.size() == 2);
  CHECK(problems[0].text.starts_with("redis.route_to_owners is false at nodes "));
  CHECK(problems[1].text.starts_with("s3.garbage_wait_seconds is 5 at node "));
}

TEST_CASE("settings: the two modes of an upgrade's round are named, but are no fault") {
  std::vector<Config> rounds(4);
  for (std::size_t round = 1; round < rounds.size(); ++round) {
    rounds[round].tls.certificate = "node.pem";
    rounds[round].accounts.mode = round == 3 ? AccountsMode::required : AccountsMode::optional;
  }
  rounds[1].tls.mode = TlsMode::accept;
  rounds[2].tls.mode = TlsMode::send;
  for (std::size_t round = 1; round < rounds.size(); ++round) {
    const auto problems = problems_with(rounds[round], rounds[round - 1]);
    CHECK_FALSE(problems.empty());
    for (const Problem& problem : problems) CHECK(problem.level == Level::ok);
  }
  const auto skipped = problems_with(rounds[0], rounds[3]);
  REQUIRE(skipped.size() == 2);
  for (const Problem& problem : skipped) CHECK(problem.level == Level::degraded);
}

}  // namespace coterie::settings_facts_test
