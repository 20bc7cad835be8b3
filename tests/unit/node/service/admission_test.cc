#include "node/service/admission.h"

#include <doctest/doctest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tests/unit/node/hand_time.h"
#include "tests/unit/node/noted_evictions.h"
#include "tests/unit/node/samples.h"

namespace coterie::service {
namespace {

using namespace std::chrono_literals;

struct AdmissionBench {
  static constexpr Instant start{10s};
  static constexpr std::uint64_t wall_ms = 3'600'000;  // as HandClock says

  AdmissionBench() { limit({}); }
  void limit(const Admission::Limits& limits) {
    const auto check_room = [this](BytesView /*key*/, const wire::Put& /*put*/) -> Result<void> {
      if (is_full) return fail(ErrorCode::read_only, "full");
      return {};
    };
    const MemoryGauge memory([this] { return is_short; },
                             [this](std::size_t bytes) { return bytes <= room_bytes; });
    admission.emplace(Admission::Parts{clock, hand, timers, turns, calls, self, memory, check_room},
                      limits);
    admission->set_view(std::make_shared<RingView>(RingView{.epoch = sample_epoch(1)}));
    admission->set_evictions(evictions);
  }
  static Arrival at(Instant when) { return {.earliest = when, .latest = when}; }
  Result<void> admit(ConnectionLoad& load, std::size_t bytes, Arrival arrived, Instant now) {
    return admission->admit(
        {.bucket = bucket, .bytes = bytes, .arrived = arrived, .deadline = now + 1s}, load, now);
  }
  void finish(std::size_t bytes, ConnectionLoad& load) {
    admission->finish({.bucket = bucket.id, .bytes = bytes}, load, 0, false);
  }
  /// Serves requests until `bucket` is heavy and `quiet` is light. Only Admission charges them.
  void flood() {
    turns.event_time = 2ms;
    ConnectionLoad load;
    for (int i = 0; i < 60; ++i, hand.time += 1ms) {
      const Bucket& asked = i == 0 ? quiet : bucket;
      REQUIRE(
          admission
              ->admit({.bucket = asked, .arrived = at(start), .deadline = start + 1s}, load, start)
              .has_value());
      admission->shares().end_event();
      admission->finish({.bucket = asked.id}, load, 0, false);
      admission->shares().end_event();
    }
  }
  static std::string said(const Result<void>& result) {
    if (result) return "go";
    const Error& error = result.error();
    return std::string(name(error.code)) + " " + std::to_string(error.retry_after_ms) + ": " +
           error.message;
  }

  HandClock hand;
  ClampedClock clock{hand};
  HandTimers timers{hand};
  HandTurns turns{hand};
  const ShardCalls::Target self{node_id(1), ShardIndex{0}};
  PeerLinks links{hand, Random(1), [](ShardIndex theirs) { return wire::Hello{.shard = theirs}; }};
  PeerCalls peers{{hand, timers, links, self.node}};
  Connections connections;
  ShardCalls calls{{self, 1, hand, timers, peers, connections, nullptr, nullptr, [] {}}};
  Bucket bucket{.id = BucketId{1}, .name = "cache"};
  const Bucket quiet{.id = BucketId{2}, .name = "quiet"};
  NotedEvictions evictions;
  bool is_short = false;
  bool is_full = false;
  std::size_t room_bytes = SIZE_MAX;
  std::optional<Admission> admission;
};

TEST_CASE_FIXTURE(AdmissionBench, "a node refuses only after a stall that can cause a removal") {
  const auto refuses_after = [&](Duration gap, const autopilot::Policy& policy) {
    hand.time += gap;
    admission->note_running(policy);
    const auto goes = admission->on_arrival(policy);
    return !goes && goes.error().code == ErrorCode::unavailable;
  };
  const autopilot::Policy heals{.replace_after = 60s};
  CHECK_FALSE(refuses_after(1000s, {.joins = true}));
  CHECK_FALSE(refuses_after(1000s, {.replace_after = 60s, .is_dry_run = true}));
  CHECK_FALSE(refuses_after(60s, heals));
  CHECK(refuses_after(70s, heals));
  CHECK(refuses_after(4s, heals));
  CHECK_FALSE(refuses_after(1s, heals));
  // A request may be the first event after the stall.
  hand.time += 70s;
  CHECK_FALSE(admission->on_arrival(heals).has_value());
}

TEST_CASE_FIXTURE(AdmissionBench, "the reasons to refuse a new request have their order") {
  limit({.requests_a_connection = 1});
  ConnectionLoad load{.requests = 1};
  is_short = true;
  Admission::Request request{.bucket = bucket,
                             .bytes = 7,
                             .arrived = at(start),
                             .deadline = start,
                             .backlog = Backlog::clients_wait,
                             .not_after_ms = wall_ms - 30};
  const auto answer = [&] { return said(admission->admit(request, load, start)); };
  bucket.max_bytes_per_second = 5;
  request.tokens = 1;
  (void)answer();  // this uses up the bytes of the limit
  CHECK(answer().contains("the bucket is above its limit of 5 bytes per second"));
  request.tokens = 0;
  CHECK(answer() ==
        "overloaded 100: the disk of this node is too slow for the writes; try again later");
  request.backlog = Backlog::slowed;
  CHECK(answer().starts_with("expired 30: the write reached its owner 30 ms too late"));
  request.not_after_ms = wall_ms;
  CHECK(answer() == "expired 0: the deadline passed before the request began");
  request.deadline += 1ms;
  CHECK(answer() ==
        "overloaded 50: this node is short of memory (limits.memory_bytes); try again later");
  is_short = false;
  CHECK(answer().contains("this connection has too many unanswered requests"));
  CHECK(admission->requests() == 0);
  load = {};
  CHECK(answer() == "go");
  CHECK(load.bytes == 7);
  CHECK(admission->expired() == 1);
  CHECK(admission->refused() == 1);
}

TEST_CASE_FIXTURE(AdmissionBench, "a request that has waited is judged again, but counted once") {
  is_short = true;
  Admission::Request request{
      .bucket = bucket, .arrived = at(start), .deadline = start + 1s, .not_after_ms = 1};
  CHECK(said(admission->admit_again(request, start)) == "go");
  CHECK(admission->requests() == 0);
  CHECK(said(admission->admit_again(request, start + 1s)).contains("the deadline passed"));
  request.only_reads = true;
  CHECK(said(admission->admit_again(request, start)).contains("short of memory"));
  request.backlog = Backlog::clients_wait;
  CHECK(said(admission->admit_again(request, start)).contains("too slow"));
}

TEST_CASE_FIXTURE(AdmissionBench, "a full bucket refuses a put before eviction makes it wait") {
  constexpr auto go = Admission::Verdict::go;
  bucket.max_bytes = 10'000;
  ConnectionLoad load;
  REQUIRE(admit(load, 5000, at(start), start).has_value());
  Admission::Ticket ticket{.bytes = 5000};
  wire::Put put;
  evictions.is_behind = true;
  CHECK(admission->on_write(ticket, bucket, "key", put).value() == go);
  bucket.eviction = Eviction::lru;
  is_full = true;
  CHECK(admission->on_write(ticket, bucket, "key", put).error().code == ErrorCode::read_only);
  is_full = false;
  put.is_delete = true;
  CHECK(admission->on_write(ticket, bucket, "key", put).value() == go);
  CHECK(evictions.held_bytes == 0);
  put.is_delete = false;
  CHECK(admission->on_write(ticket, bucket, "key", put).value() == Admission::Verdict::wait);
  CHECK(evictions.held_bytes == 1001);
  admission->delay(ticket, hand.time + 2s, 0, [] {});
  CHECK(evictions.until == hand.time + 1s);
  admission->delay(ticket, hand.time + 2s, wall_ms + 100, [] {});
  CHECK(evictions.until == hand.time + 50ms);
  admission->delay(ticket, hand.time + 2s, wall_ms - 100, [] {});
  CHECK(evictions.until == hand.time);
  CHECK(admission->on_write(ticket, bucket, "key", put).value() == go);
  admission->finish(ticket, load, 0, false);
  CHECK(evictions.held_bytes == 0);
}

TEST_CASE_FIXTURE(AdmissionBench, "a node that is short of memory sends few large answers") {
  constexpr std::size_t large = MemoryGauge::small_answer_bytes + 1;
  CHECK(admission->may_answer(large, true));
  is_short = true;
  CHECK(admission->may_answer(large, true));
  CHECK_FALSE(admission->may_answer(large, true));
  CHECK(admission->may_answer(large - 1, true));
  CHECK(admission->may_answer(large, false));
  hand.time += 250ms;
  CHECK(admission->may_answer(large, true));
  is_short = false;
  room_bytes = 2 * large;
  CHECK_FALSE(admission->may_answer(large, true));
}

TEST_CASE_FIXTURE(AdmissionBench, "a connection and a shard take so many requests and no more") {
  limit({.requests_a_connection = 2, .requests_a_shard = 3});
  ConnectionLoad one;
  ConnectionLoad two;
  CHECK(admit(one, 1, at(start), start).has_value());
  CHECK(admit(one, 1, at(start), start).has_value());
  const Result<void> third = admit(one, 1, at(start), start);
  REQUIRE_FALSE(third.has_value());
  CHECK(third.error().code == ErrorCode::overloaded);
  CHECK(third.error().retry_after_ms > 0);
  CHECK(executed(third.error().code) == Executed::no);
  CHECK(admit(two, 1, at(start), start).has_value());
  CHECK_FALSE(admit(two, 1, at(start), start).has_value());
  finish(1, one);
  CHECK(admit(two, 1, at(start), start).has_value());
  CHECK(admission->requests() == 3);
  CHECK(admission->refused() == 2);
}

TEST_CASE_FIXTURE(AdmissionBench, "a light bucket passes a connection that others have filled") {
  limit({.requests_a_connection = 1, .bytes_a_connection = 10});
  flood();
  ConnectionLoad link;
  REQUIRE(admit(link, 10, at(start), start).has_value());
  CHECK_FALSE(admit(link, 1, at(start), start).has_value());
  const Admission::Request light{
      .bucket = quiet, .bytes = 1, .arrived = at(start), .deadline = start + 1s};
  CHECK(admission->admit(light, link, start).has_value());
  CHECK_FALSE(admission->admit(light, link, start).has_value());
}

TEST_CASE_FIXTURE(AdmissionBench, "a heavy bucket waits once, and then its window is checked") {
  using enum Admission::Verdict;
  CHECK(admission->on_begin(bucket.id, false, 0).value() == go);
  flood();
  CHECK(admission->on_begin(quiet.id, false, 0).value() == go);
  CHECK(admission->on_begin(bucket.id, false, 0).value() == wait);
  bool has_resumed = false;
  CHECK(said(admission->wait_for_share({.bucket = bucket.id}, hand.time + 9s, 0,
                                       [&] { has_resumed = true; })) == "go");
  CHECK(admission->held_back().at(0).delayed == 1);
  timers.advance(1s);
  CHECK(has_resumed);
  CHECK(admission->on_begin(bucket.id, true, wall_ms).value() == go);
  CHECK(admission->on_begin(bucket.id, true, wall_ms - 1).error().code == ErrorCode::expired);
}

TEST_CASE_FIXTURE(AdmissionBench, "queries and the pages of a listing count at a rate limit") {
  bucket.max_requests_per_second = 3;
  ConnectionLoad load;
  const Admission::Request request{
      .bucket = bucket, .arrived = at(start), .deadline = start + 1s, .tokens = 1};
  CHECK(said(admission->admit_query(bucket)) == "go");
  REQUIRE(said(admission->admit(request, load, start)) == "go");
  admission->finish({.bucket = bucket.id, .is_metered = true}, load, 0, true);
  CHECK(admission->admit_query(bucket).error().reason == ErrorReason::rate_limited);
  CHECK(admission->held_back().at(0).rate_limited == 1);
}

TEST_CASE_FIXTURE(AdmissionBench, "bytes are bounded too, but one request alone is always taken") {
  limit({.bytes_a_connection = 100, .bytes_a_shard = 150});
  ConnectionLoad one;
  ConnectionLoad two;
  CHECK(admit(one, 1000, at(start), start).has_value());
  CHECK_FALSE(admit(one, 1, at(start), start).has_value());
  // The limit for the whole shard is reached.
  CHECK_FALSE(admit(two, 1, at(start), start).has_value());
  finish(1000, one);
  CHECK(admit(one, 60, at(start), start).has_value());
  CHECK(admit(one, 40, at(start), start).has_value());
  CHECK_FALSE(admit(one, 1, at(start), start).has_value());
  CHECK(admit(two, 50, at(start), start).has_value());
  CHECK_FALSE(admit(two, 1, at(start), start).has_value());
  finish(60, one);
  finish(40, one);
  finish(50, two);
  CHECK(admission->bytes() == 0);
  CHECK(admission->requests() == 0);
}

TEST_CASE_FIXTURE(AdmissionBench,
                  "a burst is served, a standing queue is refused early, and ends with the queue") {
  ConnectionLoad connection;
  Instant now = start;
  const auto work = [&](Duration delay) {
    now += 1ms;
    const bool is_taken = admit(connection, 1, at(now - delay), now).has_value();
    if (is_taken) finish(1, connection);
    return is_taken;
  };
  // In every 100 ms there is a burst of 60 ms, in which requests wait for 80 ms. The others do not
  // wait. Short bursts are no pressure.
  for (int i = 0; i < 300; ++i) CHECK(work(i % 100 < 60 ? 80ms : 0ms));
  CHECK_FALSE(admission->is_under_pressure(now));
  // Now all requests wait too long, for a whole interval. From then on, requests that waited that
  // long are refused, and the others are served.
  for (int i = 0; i < 250; ++i) (void)work(60ms);
  CHECK(admission->is_under_pressure(now));
  // If the clients go away now, repairs must not wait for the next request.
  CHECK_FALSE(admission->is_under_pressure(now + 200ms));
  CHECK_FALSE(work(60ms));
  CHECK(work(45ms));
  const Result<void> refused = admit(connection, 1, at(now - 300ms), now);
  CHECK(refused.error().retry_after_ms >= 300);
  // Requests do not wait any more.
  for (int i = 0; i < 250; ++i) CHECK(work(0ms));
  CHECK_FALSE(admission->is_under_pressure(now));
  CHECK(work(60ms));
}

TEST_CASE_FIXTURE(AdmissionBench,
                  "a delay of long ago does not count against a request after a pause") {
  ConnectionLoad connection;
  for (int i = 0; i < 250; ++i) {
    (void)admit(connection, 1, at(start), start + std::chrono::milliseconds(20 + i));
  }
  CHECK(admission->is_under_pressure(start + 270ms));
  CHECK(admit(connection, 1, at(start + 10s), start + 10s + 80ms).has_value());
}

TEST_CASE_FIXTURE(AdmissionBench,
                  "a loop that never rests has a standing queue, and serves some of every turn") {
  ConnectionLoad connection;
  const Duration turn = 200ms;
  std::size_t taken = 0;
  Instant began = start;
  for (int turns = 0; turns < 20; ++turns, began += turn) {
    for (int i = 0; i < 100; ++i) {
      const Instant now = began + i * turn / 100;
      const Arrival arrived{.earliest = began - turn, .latest = began};
      const bool is_taken = admit(connection, 1, arrived, now).has_value();
      if (is_taken) finish(1, connection);
      if (turns >= 5 && is_taken) ++taken;
    }
  }
  CHECK(admission->is_under_pressure(began));
  // Each turn admits only the requests of its first 50 ms.
  CHECK(taken == 15 * 26);
}

}  // namespace
}  // namespace coterie::service
