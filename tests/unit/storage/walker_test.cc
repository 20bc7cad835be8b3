#include "storage/walker.h"

#include <doctest/doctest.h>

#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "storage/fakes/memory_store.h"
#include "tests/unit/storage/by_hand.h"

namespace coterie::walker_test {
namespace {

using namespace std::chrono_literals;

/// Walks over the keys "a" to "g", whose values have ten bytes, two keys in a step.
struct Walked {
  explicit Walked(std::optional<Duration> retry_pause = {}) {
    for (const char name : std::string("abcdefg")) write(Bytes(1, name), Bytes(10, name));
    const auto on_wake = [this] {
      ++wakes;
      walker->read_ahead({page}, [this] { step(); });
    };
    walker.emplace(Walker::Parts{timers, timers, store}, on_wake, retry_pause);
  }

  void write(Bytes key, std::optional<Bytes> value) {
    Write one{.space = Space::hints, .key = std::move(key), .value = std::move(value)};
    REQUIRE(store.append(std::span(&one, 1)));
  }
  /// Reads the next page, and returns true if another one may follow.
  bool read(BytesView last = {}, Visit at_last = Visit::go_on) {
    const auto next = walk_page(store, page, [&](BytesView key, BytesView /*value*/) {
      seen += key;
      return key == last ? at_last : Visit::go_on;
    });
    REQUIRE(next);
    seen += '|';
    page.key = *next;
    return !next->empty();
  }
  void read_all() {
    while (read()) REQUIRE(seen.size() < 100);
  }
  void step() {
    if (read()) walker->wake_after(1ms);
  }

  TimersByHand timers;
  MemoryStore store{1};
  Wanted page{.space = Space::hints, .records = 2};
  std::string seen;  // each page ends with '|'
  int wakes = 0;
  std::optional<Walker> walker;
};

TEST_CASE_FIXTURE(Walked, "a page of a walk ends when its records are used up") {
  read_all();
  CHECK(seen == "ab|cd|ef|g|");
  CHECK(store.scanned_entries() == 7);
}

TEST_CASE_FIXTURE(Walked, "a page of a walk includes the value that uses up its bytes") {
  page.records = 100;
  for (const auto bytes : {21U, 20U, 1U, 100U}) {
    page.bytes = bytes;
    read();
  }
  CHECK(seen == "abc|de|f|g|");
}

TEST_CASE_FIXTURE(Walked, "a walk stays in its range") {
  page.key = "b";
  page.to = "f";
  read_all();
  CHECK(seen == "bc|de||");
}

TEST_CASE_FIXTURE(Walked, "the visitor of a walk may end a page before or after an entry") {
  page.records = 100;
  read("b", Visit::stop_after);
  read("d", Visit::stop_before);
  CHECK(page.key == "d");
  read_all();
  CHECK(seen == "ab|cd|defg|");
}

TEST_CASE_FIXTURE(Walked, "a walk sees the changes ahead of it, and none behind it") {
  read();
  write("a1", "behind");
  write("b", std::nullopt);
  write("b1", "ahead");
  write("d", std::nullopt);
  read_all();
  CHECK(seen == "ab|b1c|ef|g|");
}

TEST_CASE_FIXTURE(Walked, "a walk reports a read error, and can then repeat its page") {
  read();
  store.set_scan_failure(Error{.code = ErrorCode::io, .message = "a bad sector"});
  const auto next = walk_page(store, page, [](BytesView, BytesView) { return Visit::go_on; });
  REQUIRE_FALSE(next);
  CHECK(next.error().code == ErrorCode::io);
  store.set_scan_failure(std::nullopt);
  read_all();
  CHECK(seen == "ab|cd|ef|g|");
}

TEST_CASE_FIXTURE(Walked, "a walker takes one step after each pause") {
  walker->wake_after(5ms);
  timers.advance(4ms);
  CHECK(seen.empty());
  timers.advance(2ms);
  CHECK(seen == "ab|cd|");
  timers.advance(1s);
  CHECK(seen == "ab|cd|ef|g|");
  CHECK(store.wanted().empty());
  CHECK(timers.size() == 0);
}

TEST_CASE_FIXTURE(Walked, "only wake_by() shortens a walker's pause, and nothing prolongs it") {
  walker->wake_after(1s);
  walker->wake_after(1ms);
  timers.advance(100ms);
  CHECK(wakes == 0);
  walker->wake_by(timers.now() + 10ms);
  walker->wake_by(timers.now() + 20ms);
  CHECK(timers.size() == 1);
  timers.advance(10ms);
  CHECK(wakes == 1);
}

TEST_CASE_FIXTURE(Walked, "a walker reads nothing cold on the loop, however long the disk takes") {
  store.set_cold(true);
  walker->wake_after(0ms);
  timers.advance(0ms);
  CHECK(walker->is_reading_ahead());
  walker->wake_by(timers.now());
  walker->wake_after(0ms);
  timers.advance(1h);
  CHECK(store.scanned_entries() == 0);
  REQUIRE(store.wanted().size() == 1);
  store.end_fetches();
  timers.advance(0ms);
  CHECK(seen == "ab|");
  CHECK_FALSE(walker->is_reading_ahead());
  timers.advance(1ms);
  REQUIRE(store.wanted().size() == 1);
  CHECK(store.wanted()[0].key == page.key);
}

TEST_CASE_FIXTURE(Walked, "a walker without a retry pause reads on the loop if it is refused") {
  store.set_cold(true, 0);
  walker->wake_after(0ms);
  timers.advance(0ms);
  CHECK(seen == "ab|");
}

TEST_CASE("a walker with a retry pause gives way to a busy disk") {
  Walked walk(50ms);
  walk.store.set_cold(true, 0);
  walk.walker->wake_after(0ms);
  walk.timers.advance(49ms);
  CHECK(walk.wakes == 1);
  walk.store.set_cold(true);
  walk.timers.advance(1ms);
  CHECK(walk.store.wanted().size() == 1);
  walk.timers.advance(limits::request_deadline_default);
  CHECK(walk.store.wanted().size() == 2);
  CHECK(walk.seen.empty());
  walk.store.end_fetches();
  walk.timers.advance(0ms);
  CHECK(walk.seen == "ab|");
  CHECK(walk.timers.size() == 1);
}

TEST_CASE_FIXTURE(Walked, "a read that a walker has given up does not start the next step") {
  store.set_cold(true);
  walker->read_ahead({page}, [this] { step(); });
  walker->cancel();
  // This read ends between the one that was given up and the next one.
  REQUIRE(store.fetch({}, Instant::max(), [this] { CHECK(seen.empty()); }));
  walker->read_ahead({page}, [this] { step(); });
  store.end_fetches();
  timers.advance(0ms);
  CHECK(seen == "ab|");
}

TEST_CASE("a walker calls nothing after it was cancelled, stopped or destroyed") {
  for (const bool is_cold : {false, true}) {
    for (const std::string how : {"cancel", "stop", "destroy"}) {
      CAPTURE(is_cold);
      CAPTURE(how);
      Walked walk(50ms);
      walk.store.set_cold(is_cold);
      walk.walker->wake_after(0ms);
      walk.timers.advance(0ms);
      const std::string before = walk.seen;
      if (how == "cancel") walk.walker->cancel();
      if (how == "destroy") walk.walker.reset();
      if (how == "stop") {
        walk.walker->stop();
        walk.walker->wake_after(0ms);
        walk.walker->read_ahead({}, [&walk] { walk.step(); });
      }
      CHECK(walk.timers.size() == 0);
      walk.store.end_fetches();
      CHECK(walk.seen == before);
    }
  }
}

}  // namespace
}  // namespace coterie::walker_test
