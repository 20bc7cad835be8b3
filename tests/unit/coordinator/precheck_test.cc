#include <doctest/doctest.h>

#include "tests/unit/coordinator/cluster.h"

namespace coterie::precheck_test {

using namespace coterie::test;
using namespace std::chrono_literals;
using enum wire::Precheck;

namespace {

const Bytes key = Cluster::key("k");
constexpr RequestId id{.high = 7, .low = 8};

std::vector<Bytes> values_of(Cluster& cluster) {
  for (auto& node : cluster.nodes) node->cut_from.clear();
  return cluster.get_now(0, key, {.r = 3}).values;
}

/// Writes at `at`, which reaches all owners but `missed`.
void write_without(Cluster& cluster, std::size_t at, std::size_t missed,
                   const PutOptions& options) {
  cluster.nodes[at]->cut_from = {missed};
  REQUIRE(cluster.put_now(at, key, options.is_delete ? "" : "rival", options).is_ok());
  cluster.nodes[at]->cut_from.clear();
}

}  // namespace

TEST_CASE("a precheck finds each acknowledged write, whichever owners have it or are away") {
  for (const Resolver resolver : {Resolver::siblings, Resolver::lww}) {
    for (const bool is_delete : {false, true}) {
      for (std::size_t scene = 0; scene < 27; ++scene) {
        const std::size_t missed = scene % 3;
        const std::size_t at = scene / 3 % 3;
        Cluster cluster(3, 2, 2, resolver);
        const Bytes context = cluster.put_now(0, key, "old").context;
        write_without(cluster, (missed + 1) % 3, missed,
                      {.context = context, .is_delete = is_delete});
        if (scene / 9 != at) cluster.nodes[at]->cut_from = {scene / 9};
        CHECK(
            cluster.put_now(at, key, "stale", {.context = context, .precheck = unchanged}).code() ==
            ErrorCode::condition_failed);
        CHECK(cluster.put_now(at, key, "new", {.precheck = absent}).is_ok() == is_delete);
        CHECK(values_of(cluster) == std::vector<Bytes>{is_delete ? "new" : "rival"});
      }
    }
  }
}

TEST_CASE("a precheck passes at an owner that has missed the value") {
  for (const Resolver resolver : {Resolver::siblings, Resolver::lww}) {
    Cluster cluster(3, 2, 2, resolver);
    write_without(cluster, 0, 2, {});
    cluster.nodes[0]->cut_from = {2};
    Bytes context = cluster.get_now(0, key).context;
    for (const char* value : {"one", "two"}) {
      const auto& put = cluster.put_now(2, key, value, {.context = context, .precheck = unchanged});
      REQUIRE(put.is_ok());
      context = put.context;
    }
    CHECK(values_of(cluster) == std::vector<Bytes>{"two"});
  }
}

TEST_CASE("the delete of one sibling is a change") {
  Cluster cluster(3, 2, 2);
  const Bytes of_first = cluster.put_now(0, key, "a").context;
  REQUIRE(cluster.put_now(1, key, "b").siblings == 2);
  const Bytes of_both = cluster.get_now(2, key).context;
  REQUIRE(cluster.put_now(0, key, "", {.context = of_first, .is_delete = true}).is_ok());
  CHECK(cluster.put_now(2, key, "ab", {.context = of_both, .precheck = unchanged}).code() ==
        ErrorCode::condition_failed);
  CHECK(values_of(cluster) == std::vector<Bytes>{"b"});
}

TEST_CASE("a record that has expired or was purged is absent, and not unchanged") {
  Cluster cluster(3, 2, 2);
  const PutOptions again{.context = cluster.put_now(0, key, "v", {.time_to_live_ms = 1000}).context,
                         .precheck = unchanged};
  CHECK_FALSE(cluster.put_now(1, key, "new", {.precheck = absent}).is_ok());
  cluster.now.wall += 1s;
  CHECK(cluster.put_now(1, key, "back", again).code() == ErrorCode::condition_failed);
  for (auto& node : cluster.nodes) node->records.clear();
  CHECK(cluster.put_now(1, key, "back", again).code() == ErrorCode::condition_failed);
  CHECK(cluster.put_now(1, key, "new", {.precheck = absent}).is_ok());
}

TEST_CASE("a write to an absent record replaces its expired values") {
  Cluster cluster(3, 2, 2);
  for (std::size_t round = 0; round < 6; ++round) {
    CHECK(cluster.put_now(round % 3, key, "v", {.time_to_live_ms = 1000, .precheck = absent})
              .siblings == 1);
    cluster.now.wall += 1s;
  }
}

TEST_CASE("a clock in doubt decides no precheck") {
  Cluster cluster(3, 2, 2);
  REQUIRE(cluster.put_now(0, key, "v", {.time_to_live_ms = 1000}).is_ok());
  cluster.now.trusted_until = cluster.now.wall;
  cluster.now.wall += 1h;
  CHECK(cluster.put_now(0, key, "new", {.precheck = absent}).code() == ErrorCode::unavailable);
}

TEST_CASE("a low W does not weaken a precheck") {
  Cluster alone(3, 2, 2);
  alone.nodes[0]->cut_from = {1, 2};
  CHECK(alone.put_now(0, key, "v", {.w = 1, .precheck = absent}).code() == ErrorCode::unavailable);
  CHECK(alone.nodes[0]->records.empty());
}

TEST_CASE("only one of two rivals passes at one owner, but both may pass at two") {
  for (const std::size_t other : {0U, 1U}) {
    Cluster cluster(3, 2, 2);
    const auto first = cluster.put(0, key, "a", {.precheck = absent});
    const auto second = cluster.put(other, key, "b", {.precheck = absent});
    cluster.deliver_all();
    CHECK(cluster.answer(first).is_ok());
    CHECK(cluster.answer(second).is_ok() == (other == 1));
    CHECK(values_of(cluster).size() == 1 + other);
  }
}

TEST_CASE("the retry of a write with a precheck never takes its first attempt for a conflict") {
  Cluster cluster(3, 2, 2);
  const PutOptions retry{.id = id, .is_retry = true, .precheck = absent};
  const Bytes context = cluster.put_now(0, key, "v", {.id = id, .precheck = absent}).context;
  CHECK(cluster.put_now(1, key, "v", retry).is_ok());
  REQUIRE(cluster.put_now(0, key, "", {.context = context, .is_delete = true}).is_ok());
  CHECK(cluster.put_now(0, key, "v", retry).is_ok());
  cluster.nodes[0]->crash(ActorId{99});
  CHECK(cluster.put_now(0, key, "v", retry).code() == ErrorCode::unknown_outcome);
  CHECK(values_of(cluster).empty());
}

}  // namespace coterie::precheck_test
