// Changes in a linearizable bucket: what the client knows of their attempts, and its goodbyes.

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "ring/birth.h"
#include "tests/unit/client/fake_cluster.h"

namespace coterie::changes_test {

using namespace coterie::client_tests;
using namespace std::chrono_literals;

namespace {

wire::Apply apply_of(const Request& request) {
  return *wire::decode<wire::Apply>(request.body);
}

Answer applied() {
  wire::BatchReply reply{.is_applied = true};
  reply.results.push_back({});
  const Bytes result = wire::encode(reply);
  return Answer::of(wire::ApplyReply{.revision = 1, .result = result});
}

struct Changes : Bench {
  Changes() {
    BirthInput input{.cluster = cluster.epoch->cluster(), .partitions = 64, .replicas = 3};
    input.buckets.push_back({.id = {}, .name = "locks", .r = 2, .w = 2});
    input.buckets.back().kind = BucketKind::linearizable;
    for (std::size_t i = 0; i < FakeCluster::nodes; ++i) {
      input.members.push_back({.id = cluster.id(i), .address = "10.0.0.1:1"});
    }
    cluster.epoch = std::make_shared<const Epoch>(*first_epoch(std::move(input)));
  }
  Changes(const Changes&) = delete;
  Changes& operator=(const Changes&) = delete;
  ~Changes() { core.close(); }

  void start(const Bytes& key) {
    result.reset();
    core.apply({.bucket = "locks", .partition_key = key, .steps = {client::Change::add("", 1)}}, {},
               [this](Result<client::Applied> got) { result = std::move(got); });
  }
  Result<client::Applied> add(const Bytes& key) {
    start(key);
    REQUIRE(time.run_until([this] { return result.has_value(); }));
    return *result;
  }

  std::optional<Result<client::Applied>> result;
};

}  // namespace

TEST_CASE("a client says goodbye only where no attempt may be under way, and does not wait long") {
  Changes bench;
  bench.cluster.answer = [](const Request& request) {
    const auto apply = apply_of(request);
    const bool is_lost = apply.key.partition_key == "retried" && apply.id.low == 2;
    const bool is_open = apply.key.partition_key == "open" || apply.function == "goodbye";
    return is_open || (is_lost && apply.age_ms == 0) ? Answer::silence() : applied();
  };
  for (const char* key : {"clean", "retried", "retried", "clean"}) REQUIRE(bench.add(key));
  bench.start("open");
  bench.time.pass(10ms);
  bench.cluster.requests.clear();
  bool is_done = false;
  bench.core.say_goodbye([&is_done] { is_done = true; });
  CHECK(bench.result->error().code == ErrorCode::closed);
  bench.time.pass(limits::client_goodbye_time);
  CHECK(is_done);
  REQUIRE_FALSE(bench.cluster.requests.empty());
  for (const Request& request : bench.cluster.requests) {
    CHECK(apply_of(request).function == "goodbye");
    CHECK(apply_of(request).key.partition_key == "clean");
  }
  CHECK(bench.add("clean").error().code == ErrorCode::closed);
}

TEST_CASE("a change that was only refused is not in doubt at its deadline") {
  Changes bench;
  bench.cluster.answer = [&bench](const Request& request) {
    CHECK(apply_of(request).age_ms == 0);
    // The third attempt waits for a connection until the deadline.
    if (bench.cluster.requests.size() == 2) bench.cluster.is_deaf = {true, true, true};
    return Answer::error(ErrorCode::overloaded);
  };
  const Error error = bench.add("k").error();
  CHECK(bench.cluster.requests.size() >= 2);
  CHECK(executed(error.code) == Executed::no);
}

TEST_CASE("a refusal of the user does not clear the doubt about an earlier attempt") {
  Changes bench;
  bench.cluster.answer = [&bench](const Request&) {
    return bench.cluster.requests.size() == 1 ? Answer::hang_up()
                                              : Answer::error(ErrorCode::forbidden);
  };
  CHECK(bench.add("k").error().code == ErrorCode::unknown_outcome);
}

TEST_CASE("a repeated write keeps the number of its change while the register remembers it") {
  Changes bench;
  bool is_silent = true;
  bench.cluster.answer = [&is_silent](const Request&) {
    return is_silent ? Answer::silence() : applied();
  };
  const auto put = [&bench](const Bytes& value) {
    std::optional<Result<client::PutResult>> got;
    bench.core.write(client::Write::put_blind({"locks", "k"}, value),
                     {.deadline = 100ms, .replaces_in_doubt = true},
                     [&got](Result<client::PutResult> result) { got = std::move(result); });
    REQUIRE(bench.time.run_until([&got] { return got.has_value(); }));
    return *got;
  };
  const auto last = [&bench] { return apply_of(bench.cluster.requests.back()); };
  REQUIRE(client::in_doubt(put("v").error()));
  const RequestId first = last().id;
  is_silent = false;
  REQUIRE(bench.add("k"));
  CHECK(last().id.high != first.high);  // so the register keeps the first answer
  SUBCASE("the same write") {
    REQUIRE(put("v"));
    CHECK(last().id == first);
    CHECK(last().age_ms != 0);
    CHECK(last().answered_through < first.low);
  }
  SUBCASE("another write") {
    REQUIRE(put("other"));
    CHECK(last().id != first);
  }
  SUBCASE("its condition fails") {
    bench.cluster.answer = [](const Request&) {
      return Answer::error(ErrorCode::condition_failed);
    };
    CHECK(put("v").error().code == ErrorCode::condition_failed);
    bench.cluster.answer = [](const Request&) { return applied(); };
  }
  SUBCASE("too late") {
    bench.time.pass(limits::register_outcome_kept);
    bench.cluster.answer = [](const Request&) { return Answer::error(ErrorCode::unknown_outcome); };
    CHECK(put("v").error().reason == ErrorReason::not_repeatable);
    bench.cluster.answer = [](const Request&) { return applied(); };
  }
  REQUIRE(put("v"));
  CHECK(last().id != first);
  CHECK(last().answered_through == last().id.low - 1);
}

TEST_CASE("a late answer is ignored if the register may not remember it") {
  Changes bench;
  bench.cluster.answer = [&bench](const Request& request) {
    if (bench.cluster.requests.size() == 1) return Answer::error(ErrorCode::unavailable);
    if (apply_of(request).age_ms != 0) return Answer::silence();
    Answer late = applied();
    late.after = 2s;
    return late;
  };
  const auto result = bench.add("k");
  REQUIRE_FALSE(result);
  CHECK(result.error().code == ErrorCode::unknown_outcome);
}

}  // namespace coterie::changes_test
