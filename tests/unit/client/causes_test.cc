// The messages of failed calls name the cause that the client has seen.

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/unit/client/fake_cluster.h"

namespace coterie::causes_test {

using namespace coterie::client_tests;
using namespace std::chrono_literals;

TEST_CASE("a stopped cluster is named, whatever the client did before and however long it waits") {
  for (const int earlier_calls : {0, 1, 20}) {
    Bench bench;
    REQUIRE(bench.ready());
    for (int i = 0; i < earlier_calls; ++i) REQUIRE(bench.get("k"));
    bench.cluster.is_up = {};
    for (std::size_t node = 0; node < FakeCluster::nodes; ++node) bench.cluster.cut(node);
    for (const std::chrono::milliseconds deadline : {20ms, 5000ms, 20ms, 300ms}) {
      const Error error = bench.get("k", {.deadline = deadline}).error();
      CAPTURE(error.message);
      CHECK(error.code == ErrorCode::unavailable);
      CHECK(error.message.starts_with("cannot reach any node of the cluster"));
      CHECK(error.message.ends_with("Check that the nodes are running"));
    }
    bench.cluster.is_up = {true, true, true};
    bench.time.pass(3s);
    bench.cluster.answer = [](const Request&) { return Answer::error(ErrorCode::unavailable); };
    CHECK(bench.get("k").error().message == "said by the test");
  }
}

TEST_CASE("calls that wait for a frozen cluster are not blamed on load") {
  Bench bench;
  for (int i = 0; i < 20; ++i) REQUIRE(bench.get("k"));
  bench.cluster.answer = [](const Request&) { return Answer::silence(); };
  std::vector<Error> errors;
  for (int i = 0; i < 200; ++i) {
    bench.core.get(key_of("k"), {}, [&errors](const auto& got) { errors.push_back(got.error()); });
  }
  bench.time.pass(6s);
  REQUIRE(errors.size() == 200);
  for (const Error& error : errors)
    REQUIRE_MESSAGE(error.message.contains("answer"), error.message);
}

TEST_CASE("the advertised address is doubted only if no address has ever worked") {
  for (const bool has_worked : {false, true}) {
    Bench bench;
    REQUIRE(bench.ready());
    // Node 0 gives the ring. The first key is not its own, and the second one is.
    const auto key_with = [&bench](bool owns) {
      std::string key = "k";
      while ((std::ranges::count(bench.owners(key), 0U) > 0) != owns) key += "k";
      return key;
    };
    bench.cluster.is_up = {true, false, false};
    if (has_worked) REQUIRE(bench.get(key_with(true)));
    const std::string message = bench.get(key_with(false)).error().message;
    CAPTURE(message);
    CHECK(message.contains("which does not answer"));
    CHECK(message.contains("advertise.client") == !has_worked);
  }
}

}  // namespace coterie::causes_test
