#include <doctest/doctest.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/core/connections/window.h"
#include "tests/unit/client/fake_cluster.h"

/// Tests of calls that wait. Either the client may not send to the node for a while, or the node
/// does not answer.
namespace coterie::waiting_test {

using namespace coterie::client_tests;
using namespace std::chrono_literals;

namespace {

client::Options patient_options() {
  client::Options options;
  options.in_flight = 1;
  options.retry.attempts = 1;
  options.retry.read_attempt = 10s;
  return options;
}

Answer quick_put() {
  return Answer::of(wire::PutReply{.context = "c", .siblings = 1});
}

/// Makes both owners of "k" answer after 200 ms, and then refuse a request. Because of the
/// refusals, the client sends them nothing for 400 to 600 ms.
void hold_both(Bench& bench) {
  REQUIRE(bench.ready());
  bench.cluster.answer = [](const Request&) {
    Answer answer = Answer::of(wire::GetReply{});
    answer.after = 200ms;
    return answer;
  };
  std::set<std::size_t> seen;
  for (int i = 0; i < 50 && seen.size() < 2; ++i) {
    REQUIRE(bench.get("k"));
    seen.insert(bench.cluster.requests.back().node);
  }
  REQUIRE(seen.size() == 2);
  bench.cluster.answer = [](const Request&) { return Answer::error(ErrorCode::overloaded, 400); };
  for (int i = 0; i < 2; ++i) CHECK(bench.get("k").error().code == ErrorCode::overloaded);
  bench.cluster.answer = [](const Request&) { return Answer::of(wire::GetReply{}); };
  bench.cluster.requests.clear();
}

}  // namespace

TEST_CASE("what waits behind a hold leaves at its end") {
  Bench bench(patient_options());
  hold_both(bench);
  bool is_done = false;
  bench.core.get(key_of("k"), {.deadline = 5s},
                 [&](const auto& result) { is_done = result.has_value(); });
  bench.time.pass(390ms);
  CHECK(bench.cluster.requests.empty());
  bench.time.pass(220ms);
  CHECK(is_done);
}

TEST_CASE("what ends with a hold makes room for what is queued") {
  Bench bench(patient_options());
  hold_both(bench);
  std::optional<ErrorCode> first;
  bool is_second_done = false;
  bench.core.get(key_of("k"), {.deadline = 650ms},
                 [&](const auto& result) { first = result.error().code; });
  bench.core.get(key_of("k"), {.deadline = 5s},
                 [&](const auto& result) { is_second_done = result.has_value(); });
  bench.time.pass(610ms);
  CHECK(first == ErrorCode::overloaded);
  CHECK(bench.core.counters().shed == 1);
  CHECK(is_second_done);
  CHECK(bench.cluster.requests.size() == 1);
}

TEST_CASE("a retry that waits for a silent node goes to another owner, too") {
  Bench bench;
  REQUIRE(bench.ready());
  std::optional<std::size_t> first;
  bench.cluster.answer = [&](const Request& request) {
    if (!first) {
      first = request.node;
      return Answer::error(ErrorCode::unavailable, 600);
    }
    if (request.node != *first) return Answer::silence();
    return request.header.kind == wire::Kind::put ? quick_put() : Answer::of(wire::GetReply{});
  };
  bool is_read = false;
  std::size_t written = 0;
  bench.core.get(key_of("k"), {.deadline = 5s},
                 [&](const auto& result) { is_read = result.has_value(); });
  bench.time.pass(550ms);
  for (std::size_t i = 0; i < 2 * limits::client_window_begin; ++i) {
    bench.core.write(client::Write::put_blind(key_of("k"), "v"), {.deadline = 5s},
                     [&](const auto& result) { written += result ? 1U : 0U; });
  }
  bench.time.pass(450ms);  // the second try of the read has been waiting since 600 ms
  CHECK_FALSE(is_read);
  bench.time.pass(1s);
  CHECK(is_read);
  CHECK(written == limits::client_window_begin);
  bench.core.close();
}

TEST_CASE("what was queued for long goes to another owner, too") {
  Bench bench({}, {FakeCluster::address(0), FakeCluster::address(1)});
  const std::size_t silent = bench.owners("k")[0];
  bench.cluster.answer = [&](const Request& request) {
    return request.node == silent ? Answer::silence() : quick_put();
  };
  bench.cluster.is_deaf = {true, true, true};
  std::size_t written = 0;
  for (int i = 0; i < 40; ++i) {
    bench.core.write(client::Write::put_blind(key_of("k"), "v"), {.deadline = 20s},
                     [&](const auto& result) { written += result ? 1U : 0U; });
  }
  bench.time.pass(700ms);
  CHECK(bench.core.epoch() == nullptr);
  bench.cluster.is_deaf = {};
  bench.time.pass(8s);
  REQUIRE(bench.core.epoch() != nullptr);
  // The other calls have gone to the second owner.
  CHECK(written == 40 - limits::client_window_begin);
  bench.core.close();
}

TEST_CASE("what waits for two silent nodes one after the other goes back to the first") {
  Bench bench;
  REQUIRE(bench.ready());
  const std::size_t first = bench.owners("k")[0];
  const Instant begin = bench.time.now();
  std::size_t lost = 0;
  bench.cluster.answer = [&](const Request& request) {
    Answer answer = quick_put();
    if (bench.time.now() - begin < 400ms) {
      if (request.node == first) answer.after = 1400ms;
      return answer;
    }
    if (request.node == first) return answer;
    ++lost;
    return Answer::silence();
  };
  std::size_t written = 0;
  for (int i = 0; i < 400; ++i) {
    bench.core.write(client::Write::put_blind(key_of("k"), "v"), {.deadline = 5s},
                     [&](const auto& result) { written += result ? 1U : 0U; });
  }
  bench.time.pass(450ms);
  CHECK(written == 200);
  bench.time.pass(700ms);
  CHECK(lost > 0);
  CHECK(lost < 192);  // most calls have not been sent to the second owner yet
  bench.time.pass(3s);
  CHECK(written == 400 - lost);
  bench.core.close();
}

TEST_CASE("a node that is slow by nature is not taken for silent") {
  Bench bench;
  REQUIRE(bench.ready());
  const auto owners = bench.owners("k");
  Duration slow = 700ms;
  bench.cluster.answer = [&](const Request& request) {
    Answer answer = quick_put();
    if (request.node == owners[0]) answer.after = slow;
    return answer;
  };
  std::size_t written = 0;
  const auto write = [&](int count) {
    for (int i = 0; i < count; ++i) {
      bench.core.write(client::Write::put_blind(key_of("k"), "v"), {.deadline = 5s},
                       [&](const auto& result) { written += result ? 1U : 0U; });
    }
  };
  write(4);
  bench.time.pass(1s);
  CHECK(written == 4);
  bench.cluster.requests.clear();
  write(100);
  bench.time.pass(3s);
  CHECK(written == 104);
  std::size_t at_slow = 0;
  for (const auto& request : bench.cluster.requests) at_slow += request.node == owners[0] ? 1U : 0U;
  CHECK(at_slow == 50);  // the slow owner has kept its half of the calls
}

TEST_CASE("answers that there was too little time count as slow ones") {
  client::Options options;
  options.retry.attempts = 1;
  options.retry.read_attempt = 10s;
  Bench bench(options);
  REQUIRE(bench.ready());
  bool is_over = false;
  std::function<void()> start = [&] {
    bench.core.get(key_of("k"), {.deadline = 10s}, [&](const auto&) {
      if (!is_over) start();
    });
  };
  bench.cluster.answer = [](const Request&) {
    Answer answer = Answer::of(wire::GetReply{});
    answer.after = 10ms;
    return answer;
  };
  for (int i = 0; i < 400; ++i) start();
  bench.time.pass(500ms);
  bench.cluster.requests.clear();
  bench.time.pass(12ms);
  CHECK(bench.cluster.requests.size() >= 390);
  bench.cluster.answer = [](const Request&) {
    Answer answer = Answer::error(ErrorCode::expired);
    answer.after = 300ms;
    return answer;
  };
  bench.time.pass(4s);
  bench.cluster.requests.clear();
  bench.time.pass(302ms);
  CHECK(bench.cluster.requests.size() <= 4 * limits::client_window_begin);
  is_over = true;
  bench.core.close();
}

TEST_CASE("an error that there was too little time is one sample of a window, and never growth") {
  client::Window window(500);
  Instant now{1h};
  const auto answers = [&](int count) {
    for (int i = 0; i < count; ++i) {
      window.on_answer({.is_write = false, .took = 1ms, .under_way = window.size()}, now += 1ms);
    }
  };
  const auto errors = [&](int count, Duration took) {
    for (int i = 0; i < count; ++i) {
      window.on_late_error({.is_write = false, .took = took, .under_way = window.size()},
                           now += 1ms);
    }
  };
  errors(1000, 300ms);  // the client does not know yet how fast the node usually answers
  CHECK(window.size() == limits::client_window_begin);
  answers(1000);
  CHECK(window.size() == 500);
  SUBCASE("a partition without a quorum is not a queue") {
    for (int i = 0; i < 100; ++i) {
      errors(9, 300ms);
      answers(1);
    }
    CHECK(window.size() == 500);
  }
  SUBCASE("nothing else for long is one") {
    errors(2000, 300ms);
    CHECK(window.size() == limits::client_window_begin);
    errors(2000, 1ms);
    CHECK(window.size() == limits::client_window_begin);
  }
}

}  // namespace coterie::waiting_test
