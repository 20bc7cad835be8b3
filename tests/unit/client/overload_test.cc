#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/core/connections/window.h"
#include "tests/unit/client/fake_cluster.h"

namespace coterie::overload_test {

using namespace coterie::client_tests;
using namespace std::chrono_literals;

namespace {

/// Each node takes a limited number of requests in a millisecond, and refuses the others.
struct Capacity {
  double a_millisecond = 50;
  double burst = 100;
  std::array<double, FakeCluster::nodes> tokens{100, 100, 100};
  std::array<Instant, FakeCluster::nodes> filled{};
  std::size_t refused = 0;

  bool take(std::size_t node, Instant now) {
    const double passed = std::chrono::duration<double, std::milli>(now - filled[node]).count();
    filled[node] = now;
    tokens[node] = std::min(burst, tokens[node] + passed * a_millisecond);
    if (tokens[node] < 1) {
      ++refused;
      return false;
    }
    tokens[node] -= 1;
    return true;
  }
};

/// Nodes that never refuse a request. Requests wait in the order of their arrival, as in socket
/// buffers. A node serves each of them, even if its client has stopped waiting.
struct Queues {
  Duration service = 2ms;
  Duration stall{};  // how long a node pauses, once a second
  std::array<Instant, FakeCluster::nodes> free_at{};

  Duration take(std::size_t node, Instant now) {
    Instant& free = free_at[node];
    free = std::max(free, now);
    const Duration second = free.time_since_epoch() % 1s;
    if (second < stall) free += stall - second;
    free += service;
    return free - now;
  }
};

/// Many clients of the same nodes. Together they make more calls than the nodes can serve.
struct Crowd {
  static constexpr std::size_t clients = 10;

  FakeTime time;
  Queues queues;
  std::vector<std::unique_ptr<FakeCluster>> clusters;
  std::vector<std::unique_ptr<client::ClientCore>> cores;
  Instant counts_from{};
  std::size_t succeeded = 0;  // counts only calls that end after `counts_from`
  std::size_t refused = 0;
  std::size_t otherwise = 0;
  std::size_t late = 0;
  std::size_t begun = 0;
  std::size_t ended = 0;
  std::size_t waiting_most = 0;
  Duration longest_queue{};

  explicit Crowd(std::chrono::milliseconds deadline) {
    client::Options options;
    options.deadline = deadline;
    for (std::size_t i = 0; i < clients; ++i) {
      clusters.push_back(std::make_unique<FakeCluster>(time));
      clusters.back()->answer = [this](const Request& request) {
        Answer answer = request.header.kind == wire::Kind::put
                            ? Answer::of(wire::PutReply{.context = "c", .siblings = 1})
                            : Answer::of(wire::GetReply{});
        answer.after = queues.take(request.node, time.now());
        if (time.now() >= counts_from) longest_queue = std::max(longest_queue, answer.after);
        return answer;
      };
      cores.push_back(std::make_unique<client::ClientCore>(
          client::ClientCore::Environment{.clock = time, .timers = time}, options,
          std::vector{*Address::parse(FakeCluster::address(0))}, Random(i + 1)));
      clusters.back()->attach(*cores.back());
      cores.back()->attach(*clusters.back());
    }
  }
  ~Crowd() {
    for (auto& core : cores) core->close();
  }

  template <class T>
  auto counting() {
    return [this, deadline = time.now() + 1s](const Result<T>& result) {
      const Instant now = time.now();
      ++ended;
      if (now > deadline) ++late;
      if (now < counts_from) return;
      if (result) {
        ++succeeded;
      } else if (result.error().code == ErrorCode::overloaded) {
        ++refused;
      } else {
        ++otherwise;
      }
    };
  }

  /// Begins `a_millisecond` calls in each millisecond until `end`. Half of them are puts.
  void offer(std::size_t a_millisecond, Instant end) {
    for (std::size_t i = 0; i < a_millisecond; ++i) {
      const std::string key = "k" + std::to_string(begun % 5000);
      client::ClientCore& core = *cores[begun++ % clients];
      if (begun / clients % 2 == 0) {
        core.get(key_of(key), {}, counting<client::GetResult>());
      } else {
        core.write(client::Write::put_blind(key_of(key), "v"), {}, counting<client::PutResult>());
      }
    }
    for (const auto& core : cores) waiting_most = std::max(waiting_most, core->pending());
    for (const auto& cluster : clusters) cluster->requests.clear();
    if (time.now() < end) (void)time.start(1ms, [=, this] { offer(a_millisecond, end); });
  }
};

}  // namespace

TEST_CASE("at ten times what the nodes can do, they do as much as they can, and the rest is told") {
  Crowd crowd(1s);
  const Instant begin = crowd.time.now();
  crowd.counts_from = begin + 2s;  // clients need this time to notice the load
  crowd.offer(15, begin + 5s);     // 15 calls a millisecond; the nodes can serve 1.5
  CHECK(crowd.time.run_until([&] { return crowd.time.now() > begin + 7s; }));
  CHECK(crowd.ended == crowd.begun);
  CHECK(crowd.late == 0);
  CHECK(crowd.succeeded >= 4050);  // the nodes can serve 4,500 in these three seconds
  CHECK(crowd.longest_queue <= 400ms);
  CHECK(crowd.waiting_most <= 1500);  // each client makes 1,500 calls a second
}

TEST_CASE("what is asked of nodes that stall now and then has the time that it takes") {
  Crowd crowd(1s);
  crowd.queues.stall = 300ms;
  const Instant begin = crowd.time.now();
  crowd.counts_from = begin + 2s;
  crowd.offer(15, begin + 7s);
  CHECK(crowd.time.run_until([&] { return crowd.time.now() > begin + 9s; }));
  CHECK(crowd.ended == crowd.begun);
  CHECK(crowd.succeeded >= 4700);  // the nodes can serve 5,250 in these five seconds
}

TEST_CASE("a hundred thousand calls at once are all served, by nodes that need seconds for them") {
  client::Options options;
  options.deadline = 10s;
  Bench bench(options);
  REQUIRE(bench.ready());
  Queues queues{.service = 100us};
  Duration longest{};
  bench.cluster.answer = [&](const Request& request) {
    Answer answer = Answer::of(wire::GetReply{});
    answer.after = queues.take(request.node, bench.time.now());
    longest = std::max(longest, answer.after);
    return answer;
  };
  std::size_t succeeded = 0;
  for (int i = 0; i < 100'000; ++i) {
    bench.core.get(key_of("k" + std::to_string(i)), {},
                   [&](const auto& result) { succeeded += result ? 1U : 0U; });
  }
  CHECK(bench.core.pending() == 100'000);
  const Instant begin = bench.time.now();
  CHECK(bench.time.run_until([&] { return bench.core.pending() == 0; }));
  CHECK(succeeded == 100'000);
  CHECK(bench.time.now() - begin < 4s);  // the nodes need 3.3 s to serve all calls
  CHECK(longest < 150ms);
}

TEST_CASE("a batch of nodes that are far away is served whole") {
  client::Options options;
  options.deadline = 1s;
  Bench bench(options);
  REQUIRE(bench.ready());
  Duration far{};
  SUBCASE("50 ms") {
    far = 50ms;
  }
  SUBCASE("100 ms") {
    far = 100ms;
  }
  bench.cluster.answer = [&](const Request&) {
    Answer answer = Answer::of(wire::GetReply{});
    answer.after = far;
    return answer;
  };
  constexpr std::size_t calls = 20000;
  std::size_t next = 0;
  std::size_t ended = 0;
  std::size_t failed = 0;
  std::function<void()> start = [&] {
    bench.core.get(key_of("k" + std::to_string(next++)), {}, [&](const auto& result) {
      ++ended;
      if (!result) ++failed;
      if (next < calls) start();
    });
  };
  while (next < limits::client_batch_window) start();
  bench.time.run_until([&] { return ended == calls; });
  CHECK(ended == calls);
  CHECK(failed == 0);
}

TEST_CASE("what waits for a node that has stopped answering goes to another owner") {
  std::size_t done = 0;
  Bench bench;
  REQUIRE(bench.ready());
  const std::size_t silent = bench.owners("k")[0];
  bench.cluster.answer = [&](const Request& request) {
    return request.node == silent ? Answer::silence()
                                  : Answer::of(wire::PutReply{.context = "c", .siblings = 1});
  };
  for (int i = 0; i < 40; ++i) {
    bench.core.write(client::Write::put_blind(key_of("k"), "v"), {.deadline = 5s},
                     [&](const auto& result) { done += result ? 1U : 0U; });
  }
  bench.time.pass(100ms);
  CHECK(done == 20);
  bench.time.pass(2s);
  CHECK(done == 40 - limits::client_window_begin);  // the other calls have gone to the second owner
  CHECK(bench.core.pending() == limits::client_window_begin);
}

TEST_CASE("a batch that is more than the nodes take at once is slowed down, not failed") {
  client::Options options;
  options.deadline = 10s;
  Bench bench(options);
  REQUIRE(bench.ready());
  Capacity capacity;
  bench.cluster.answer = [&](const Request& request) {
    return capacity.take(request.node, bench.time.now())
               ? Answer::of(wire::GetReply{})
               : Answer::error(ErrorCode::overloaded, 100);
  };
  constexpr std::size_t calls = 20000;
  std::size_t next = 0;
  std::size_t ended = 0;
  std::size_t failed = 0;
  std::function<void()> start = [&] {
    bench.core.get(key_of("k" + std::to_string(next++)), {}, [&](const auto& result) {
      ++ended;
      if (!result) ++failed;
      if (next < calls) start();
    });
  };
  while (next < 1000) start();
  bench.time.run_until([&] { return ended == calls; });
  CHECK(failed == 0);
  CHECK(capacity.refused > 0);
  CHECK(capacity.refused < calls / 5);
  CHECK(bench.core.counters().refused == capacity.refused);
  CHECK(bench.core.counters().retries_denied == 0);
}

TEST_CASE("what a node refuses all the time fails with its refusal, after the last try") {
  Bench bench;
  REQUIRE(bench.ready());
  bench.cluster.answer = [](const Request&) { return Answer::error(ErrorCode::overloaded, 50); };
  for (int i = 0; i < 200; ++i) {
    bench.cluster.requests.clear();
    const auto result = bench.get("k");
    CHECK(result.error().code == ErrorCode::overloaded);
    CHECK(bench.cluster.requests.size() == client::RetryOptions().attempts);
  }
}

namespace {

client::Window::Answer quick(std::size_t under_way) {
  return {.is_write = false, .took = 1ms, .under_way = under_way};
}

/// Tells the window of answers that took `took` each. Goes on until `time` has passed.
void keep(client::Window& window, Instant& now, Duration took, Duration time) {
  for (const Instant end = now + time; now < end;) {
    now += 1ms;
    window.on_answer({.is_write = false, .took = took, .under_way = window.size()}, now);
  }
}

}  // namespace

TEST_CASE("a window that is used doubles with each round trip, until a refusal halves it") {
  client::Window window(1000);
  Instant now{1h};
  CHECK(window.size() == limits::client_window_begin);
  for (std::size_t i = 0; i < limits::client_window_begin; ++i) window.on_answer(quick(32), now);
  CHECK(window.size() == 2 * limits::client_window_begin);
  // Only one request was under way each time. Such answers do not show that a larger window would
  // help.
  for (int i = 0; i < 1000; ++i) window.on_answer(quick(1), now);
  CHECK(window.size() == 2 * limits::client_window_begin);
  for (int i = 0; i < 2000; ++i) window.on_answer(quick(window.size()), now);
  CHECK(window.size() == 1000);
  window.on_refusal(300, now, 100ms);
  // Half of the 300 requests that were under way, not half of the window.
  CHECK(window.size() == 150);
  window.on_refusal(299, now + 99ms, 100ms);
  CHECK(window.size() == 150);
  window.on_refusal(140, now + 100ms, 100ms);
  CHECK(window.size() == 70);
  for (int i = 0; i < 70; ++i) window.on_answer(quick(window.size()), now + 101ms);
  // After as many answers as it has places, the window grows by a sixteenth.
  CHECK(window.size() == 74);
}

TEST_CASE("a window is never empty; below one request the link is held, longer each time") {
  client::Window window(8);
  Instant now{1h};
  for (int i = 0; i < 3; ++i) window.on_refusal(8, now += 1s, 100ms);
  CHECK(window.size() == 1);
  CHECK(window.held_until() == Instant::min());
  window.on_refusal(1, now += 1s, 100ms);
  CHECK(window.held_until() == now + 100ms);
  window.on_refusal(1, now += 1s, 100ms);
  CHECK(window.held_until() == now + 200ms);
  for (int i = 0; i < 10; ++i) window.on_refusal(1, now += 1s, 100ms);
  CHECK(window.held_until() == now + 800ms);
  CHECK(window.size() == 1);
  for (int i = 0; i < 200; ++i) window.on_answer(quick(8), now);
  CHECK(window.size() == 8);
}

TEST_CASE("a window shrinks while all answers take long, and not for ever") {
  client::Window window(500);
  Instant now{1h};
  keep(window, now, 1ms, 1s);
  CHECK(window.size() == 500);
  SUBCASE("some of them do: it may be a disk") {
    for (int i = 0; i < 1000; ++i) {
      keep(window, now, 200ms, 9ms);
      keep(window, now, 1ms, 1ms);
    }
    CHECK(window.size() == 500);
  }
  SUBCASE("writes alone do") {
    for (const Instant end = now + 2s; now < end; now += 1ms) {
      window.on_answer({.is_write = true, .took = 90ms, .under_way = window.size()}, now);
    }
    CHECK(window.size() == 500);  // writes may take 50 ms longer than usual, that is 100 ms
  }
  SUBCASE("all do") {
    keep(window, now, 90ms, 3s);  // a slow disk has this effect
    CHECK(window.size() == limits::client_window_begin);
    keep(window, now, 300ms, 1s);
    // Only refusals make it smaller than at the beginning.
    CHECK(window.size() == limits::client_window_begin);
    keep(window, now, 60ms, 30s);  // in time, the client takes 60 ms for the node's usual time
    CHECK(window.size() > 400);
  }
  SUBCASE("all do from now on: that is how far away the node is") {
    keep(window, now, 700ms, 60s);
    CHECK(window.size() > 400);
  }
  SUBCASE("silence tells no good") {
    for (int i = 0; i < 100; ++i) {
      window.on_silence({.is_write = false, .took = 40ms, .under_way = 500}, now += 1ms);
    }
    CHECK(window.size() == 500);
    window.on_silence({.is_write = false, .took = 300ms, .under_way = 500}, now += 1s);
    CHECK(window.size() == 250);
  }
}

}  // namespace coterie::overload_test
