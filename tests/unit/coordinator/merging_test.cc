#include <doctest/doctest.h>

#include "base/wire/merging.h"
#include "tests/unit/coordinator/cluster.h"

namespace coterie::merging_put_test {

using namespace coterie::test;
using namespace std::chrono_literals;

namespace {

const Bytes key = Cluster::key("k");
const Bytes add_one = encode(merging::Change{{{.verb = merging::Verb::add, .number = 1}}});
constexpr RequestId id{.high = 7, .low = 8};

std::int64_t count_in(const ClientAnswer& answer) {
  REQUIRE(answer.is_ok());
  return merging::decode_outcomes(answer.result).value().at(0).number;
}

}  // namespace

TEST_CASE("a change counts what was acknowledged without its coordinator") {
  Cluster cluster(3, 2, 2, Resolver::merge);
  cluster.nodes[0]->cut_from = {2};
  CHECK(count_in(cluster.put_now(0, key, add_one, {.is_change = true})) == 1);
  CHECK(count_in(cluster.put_now(2, key, add_one, {.is_change = true})) == 2);
  CHECK(cluster.get_now(1, key).values == std::vector<Bytes>{"2"});
  CHECK(cluster.nodes[2]->coordinator().counters().repairs == 0);
  CHECK(cluster.nodes[2]->coordinator().operations() == 0);
}

TEST_CASE("a change whose read fails is not executed, and a lower W also lowers its R") {
  Cluster cluster(3, 2, 2, Resolver::merge);
  cluster.nodes[0]->cut_from = {1, 2};
  CHECK(cluster.put_now(0, key, add_one, {.is_change = true}).code() == ErrorCode::unavailable);
  CHECK(cluster.nodes[0]->records.empty());
  CHECK(count_in(cluster.put_now(0, key, add_one, {.w = 1, .is_change = true})) == 1);
}

TEST_CASE("the retry of a change gets the first outcome, and runs nowhere else") {
  Cluster cluster(3, 2, 2, Resolver::merge);
  const PutOptions retry{.id = id, .is_change = true, .is_retry = true};
  CHECK(count_in(cluster.put_now(0, key, add_one, {.id = id, .is_change = true})) == 1);
  CHECK(count_in(cluster.put_now(0, key, add_one, {.is_change = true})) == 2);
  CHECK(count_in(cluster.put_now(0, key, add_one, retry)) == 1);
  CHECK(cluster.put_now(1, key, add_one, retry).code() == ErrorCode::unknown_outcome);
  cluster.nodes[0]->crash(ActorId{99});
  CHECK(cluster.put_now(0, key, add_one, retry).code() == ErrorCode::unknown_outcome);
  CHECK(cluster.get_now(2, key).values == std::vector<Bytes>{"2"});
}

TEST_CASE("two attempts that read at the same time add once") {
  Cluster cluster(3, 2, 2, Resolver::merge);
  const auto first = cluster.put(0, key, add_one, {.id = id, .is_change = true});
  const auto second = cluster.put(0, key, add_one, {.id = id, .is_change = true});
  cluster.deliver_all();
  CHECK(count_in(cluster.answer(first)) == 1);
  CHECK(count_in(cluster.answer(second)) == 1);
  CHECK(cluster.get_now(2, key).values == std::vector<Bytes>{"1"});
}

}  // namespace coterie::merging_put_test
