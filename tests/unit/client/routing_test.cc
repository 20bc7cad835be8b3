#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/session/floors.h"
#include "tests/unit/client/fake_cluster.h"

namespace coterie::routing_test {

using namespace coterie::client_tests;
using namespace std::chrono_literals;

TEST_CASE("each request goes to an owner's shard of its partition, over all owners") {
  Bench bench;
  std::map<std::size_t, int> by_node;
  std::set<std::pair<std::size_t, int>> shards;
  for (int i = 0; i < 200; ++i) {
    const std::string key = "key" + std::to_string(i);
    REQUIRE(bench.get(key));
    const Request& request = bench.cluster.requests.back();
    const auto owners = bench.owners(key);
    CHECK(std::ranges::find(owners, request.node) != owners.end());
    const auto& epoch = *bench.cluster.epoch;
    const auto partition = epoch.partition(epoch.token(epoch.bucket("words")->id, key));
    CHECK(request.shard.value == partition.value % 2);
    CHECK(request.get().key.partition_key == key);
    CHECK_FALSE(request.get().forwarded);
    ++by_node[request.node];
    shards.insert({request.node, request.shard.value});
  }
  CHECK(bench.cluster.requests.size() == 200);
  for (std::size_t node = 0; node < FakeCluster::nodes; ++node) CHECK(by_node[node] > 40);
  // There is one connection for each shard, and one for the ring.
  CHECK(shards.size() == 6);
  CHECK(bench.cluster.dials.size() == 7);
}

TEST_CASE("a node that is not alive is asked only where no owner lives") {
  Bench bench;
  bench.cluster.liveness[1] = wire::Liveness::dead;
  for (int i = 0; i < 60; ++i) {
    const std::string key = "key" + std::to_string(i);
    REQUIRE(bench.get(key));
    CHECK(bench.cluster.requests.back().node != 1);
  }
  bench.cluster.liveness = {wire::Liveness::dead, wire::Liveness::dead, wire::Liveness::dead};
  bench.time.pass(3s);
  CHECK(bench.get("key1"));
}

TEST_CASE("without owners, a get with a context goes to a fallback, but a session's get does not") {
  Bench bench;
  bench.cluster.use_sloppy_bucket();
  bench.cluster.answer = [](const Request&) {
    const Bytes receipt = session::encode(session::Receipt());
    return Answer::of(wire::GetReply{.receipt = receipt});
  };
  const auto owners = bench.owners("key");
  for (const std::size_t owner : owners) bench.cluster.liveness[owner] = wire::Liveness::dead;
  const auto has_asked_an_owner = [&] {
    return std::ranges::count(owners, bench.cluster.requests.back().node) == 1;
  };
  REQUIRE(bench.get("key", {.at_least = client::Context::from_bytes("c")}));
  CHECK_FALSE(has_asked_an_owner());
  REQUIRE(bench.get("key", {.session = client::Session::begin()}));
  CHECK(has_asked_an_owner());
}

TEST_CASE("a client leaves its site only if it may, and returns when the site is back") {
  for (const bool may_leave : {false, true}) {
    Bench bench({.site = "east", .may_leave_site = may_leave}, {FakeCluster::address(1)});
    bench.cluster.use_three_sites(1);
    const auto site_asked = [&bench] {
      const auto got = bench.get("key");
      return got ? got->other_site : "no answer";
    };
    CHECK(site_asked().empty());
    bench.cluster.is_up[0] = false;
    bench.cluster.cut(0);
    for (int i = 0; i < 8; ++i) CHECK(site_asked() == (may_leave ? "west" : "no answer"));
    bench.cluster.is_up[0] = true;
    bench.time.pass(10s);
    CHECK(site_asked().empty());
    CHECK(bench.cluster.requests.back().node == 0);
  }
}

TEST_CASE("where no owner has been heard of, the error says so, until one has") {
  Bench bench;
  bench.cluster.is_unheard = {true, true, true};
  const auto read = bench.get("key1");
  REQUIRE_FALSE(read);
  CHECK(read.error().code == ErrorCode::unavailable);
  CHECK(read.error().message ==
        "no owner can be reached: the asked node hears nothing from any of them");
  bench.cluster.is_unheard = {};
  bench.time.pass(2s);
  CHECK(bench.get("key1"));
}

TEST_CASE("a node that is cut off from the others is asked less and less") {
  Bench bench;
  bench.cluster.answer = [](const Request& request) {
    return request.node == 0 ? Answer::error(ErrorCode::unavailable) : Answer::of(wire::GetReply{});
  };
  REQUIRE(bench.ready());
  int refused = 0;
  for (int i = 0; i < 300; ++i) {
    REQUIRE(bench.get("key" + std::to_string(i)));
    bench.time.pass(10ms);
  }
  for (const auto& request : bench.cluster.requests) refused += request.node == 0 ? 1 : 0;
  CHECK(refused >= 2);
  CHECK(refused <= 6);  // the client tries this node again once a second
}

TEST_CASE("nodes that answer are asked, whatever a node that is cut off says of them") {
  Bench bench;
  for (int i = 0; i < 30; ++i) REQUIRE(bench.get("key" + std::to_string(i)));
  bench.cluster.liveness = {wire::Liveness::alive, wire::Liveness::dead, wire::Liveness::dead};
  bench.cluster.answer = [](const Request& request) {
    return request.node == 0 ? Answer::error(ErrorCode::unavailable) : Answer::of(wire::GetReply{});
  };
  for (int i = 0; i < 400; ++i) {
    REQUIRE(bench.get("key" + std::to_string(i)));
    bench.time.pass(10ms);
  }
}

TEST_CASE("of two living owners the one with less to do is asked") {
  Bench bench;
  REQUIRE(bench.ready());
  const auto owners = bench.owners("k");
  bench.cluster.answer = [](const Request&) { return Answer::silence(); };
  std::map<std::size_t, int> asked;
  for (int i = 0; i < 12; ++i) {
    bench.core.get(key_of("k"), {}, [](auto) {});
    bench.time.pass(1ms);
  }
  for (const auto& request : bench.cluster.requests) ++asked[request.node];
  CHECK(asked[owners[0]] == 6);
  CHECK(asked[owners[1]] == 6);
}

TEST_CASE("the hello of a connection names the cluster and the shard it is for") {
  Bench bench;
  REQUIRE(bench.get("a"));
  const auto& [address, hello] = bench.cluster.dials.back();
  CHECK(hello.role == wire::Role::client);
  CHECK(hello.cluster == bench.cluster.epoch->cluster());
  CHECK(hello.shard == bench.cluster.requests.back().shard);
  CHECK(hello.node.is_zero());
}

TEST_CASE("what can be seen to be wrong is not sent") {
  Bench bench;
  REQUIRE(bench.ready());
  const auto code = [&](const std::string& key, const Bytes& value) {
    return bench.put(key, value).error().code;
  };
  CHECK(code("", "v") == ErrorCode::invalid_argument);
  CHECK(code(std::string(limits::key_bytes + 1, 'k'), "v") == ErrorCode::too_large);
  CHECK(code("k", Bytes(limits::value_bytes_most + 1, 'v')) == ErrorCode::too_large);
  CHECK(bench.put("k", "v", {.deadline = 0ms}).error().code == ErrorCode::invalid_argument);
  CHECK(bench.put("k", "v", {.deadline = 61s}).error().code == ErrorCode::invalid_argument);
  CHECK(bench.cluster.requests.empty());
  CHECK(bench.put(std::string(limits::key_bytes, 'k'), Bytes(limits::value_bytes_most, 'v')));

  Result<client::GetResult> unknown = fail(ErrorCode::internal, "");
  bench.core.get({.bucket = "nope", .partition_key = "k"}, {},
                 [&unknown](auto result) { unknown = std::move(result); });
  bench.time.pass(1s);
  CHECK(unknown.error().code == ErrorCode::unknown_bucket);
  CHECK(unknown.error().message.find("words") != std::string::npos);
}

TEST_CASE("a bucket that has just been created is found, also at a node that is behind") {
  Bench bench;
  REQUIRE(bench.ready());
  EpochContents next = bench.cluster.epoch->contents();
  next.number.number += 1;
  next.buckets.push_back({.id = BucketId{77}, .name = "fresh"});
  bench.cluster.epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(next)));
  std::size_t asked = 0;
  bench.cluster.answer = [&asked](const Request&) {
    return ++asked == 1 ? Answer::error(ErrorCode::unknown_bucket) : Answer::of(wire::GetReply{});
  };
  Result<client::GetResult> found = fail(ErrorCode::internal, "");
  bench.core.get({.bucket = "fresh", .partition_key = "k"}, {},
                 [&found](auto result) { found = std::move(result); });
  bench.time.pass(1s);
  CHECK(found);
  CHECK(asked == 2);
}

TEST_CASE("a connection stays open although the node that was asked knows no address for it") {
  Bench bench;
  REQUIRE(bench.ready());
  for (int i = 0; i < 30; ++i) REQUIRE(bench.get("key" + std::to_string(i)));
  const auto connections = bench.cluster.connections_to(2);
  const auto dials = bench.cluster.dials.size();
  REQUIRE(connections > 0);
  bench.cluster.is_unheard[2] = true;
  bench.time.pass(3s);
  CHECK(bench.cluster.connections_to(2) == connections);
  bench.cluster.is_unheard[2] = false;
  bench.time.pass(3s);
  CHECK(bench.cluster.connections_to(2) == connections);
  CHECK(bench.cluster.dials.size() == dials);
}

TEST_CASE("another node at a node's address is not spoken to") {
  Bench bench;
  REQUIRE(bench.ready());
  // The node at node 0's address says that it belongs to another cluster.
  auto contents = bench.cluster.epoch->contents();
  contents.cluster = {.high = 9, .low = 9};
  bench.cluster.other_cluster = std::make_shared<const Epoch>(*Epoch::make(contents));
  for (int i = 0; i < 30; ++i) {
    REQUIRE(bench.get("key" + std::to_string(i)));
    CHECK(bench.cluster.requests.back().node != 0);
  }
}

TEST_CASE(
    "calls wait in the client beyond what may be in flight, and are refused beyond its bound") {
  client::Options options;
  options.in_flight = 8;
  Bench bench(options);
  REQUIRE(bench.ready());
  std::size_t ended = 0;
  std::size_t refused = 0;
  for (std::size_t i = 0; i < limits::client_calls + 5; ++i) {
    bench.core.get(key_of("k" + std::to_string(i)), {.deadline = 60s}, [&](auto result) {
      ++ended;
      if (!result && result.error().code == ErrorCode::overloaded) ++refused;
    });
  }
  CHECK(ended == 0);  // a callback never runs before its call has returned
  std::size_t most = 0;
  bench.cluster.answer = [&](const Request&) {
    most = std::max(most, bench.cluster.requests.size() - (ended - refused));
    return Answer::of(wire::GetReply{});
  };
  bench.time.run_until([&] { return bench.core.pending() == 0; });
  CHECK(ended == limits::client_calls + 5);
  CHECK(refused == 5);
  CHECK(most <= 8);
}

TEST_CASE("a connection carries a bounded number of requests") {
  client::Options options;
  options.in_flight = 5000;
  Bench bench(options);
  const auto put_many = [&bench] {
    for (int i = 0; i < 3000; ++i) {
      bench.core.write(client::Write::put_blind(key_of("k"), "v"), {}, [](auto) {});
    }
    bench.time.pass(1s);
  };
  put_many();  // the answers make the client's window larger
  bench.cluster.requests.clear();
  bench.cluster.answer = [](const Request&) { return Answer::silence(); };
  put_many();
  CHECK(bench.cluster.requests.size() == 2 * limits::client_requests_a_connection);
}

}  // namespace coterie::routing_test
