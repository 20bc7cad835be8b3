#include "node/common/background_budget.h"

#include <doctest/doctest.h>

#include <string>

#include "tests/unit/node/hand_time.h"

namespace coterie::background_budget_test {
namespace {

using namespace std::chrono_literals;

struct Budgeted {
  /// Begins endless work, whose steps take a millisecond each.
  void work(int& steps) {
    budget.start({}, [this, &steps] {
      clock.time += 1ms;
      ++steps;
      work(steps);
    });
  }
  void answer(int& steps) {
    budget.serve([this, &steps] {
      clock.time += 1ms;
      ++steps;
      answer(steps);
    });
  }
  /// Lets a second pass, with a thousand requests to this bucket.
  void run(std::optional<BucketId> asked) {
    for (const Instant end = clock.time + 1s; clock.time < end;) {
      if (asked) budget.note_request(*asked);
      timers.advance(1ms);
    }
  }

  HandClock clock;
  HandTimers timers{clock};
  bool is_pressed = false;
  bool is_behind = false;
  BackgroundBudget budget{
      {clock, timers, [this] { return is_pressed; }, [this] { return is_behind; }}};
};

}  // namespace

TEST_CASE_FIXTURE(Budgeted, "all background work shares a part of the time, and none starves") {
  int first = 0;
  int second = 0;
  int answers = 0;
  run(BucketId{1});
  work(first);
  work(second);
  answer(answers);
  SUBCASE("beside clients") {
    run(BucketId{1});
    CHECK(first + second + answers == doctest::Approx(250).epsilon(0.05));
    CHECK(budget.hold() == BackgroundBudget::Hold::clients);
  }
  SUBCASE("under pressure") {
    is_pressed = true;
    run(BucketId{1});
    CHECK(first + second + answers == doctest::Approx(50).epsilon(0.1));
  }
  CHECK(first == doctest::Approx(second).epsilon(0.1));
  CHECK(answers == doctest::Approx(first + second).epsilon(0.1));
}

TEST_CASE_FIXTURE(Budgeted, "without clients, background work has all the time") {
  budget.set_restored({BucketId{7}});
  int steps = 0;
  work(steps);
  run(std::nullopt);
  CHECK(steps >= 990);
  run(BucketId{7});
  CHECK(steps >= 1980);
  CHECK(budget.hold() == BackgroundBudget::Hold::nothing);
}

TEST_CASE_FIXTURE(Budgeted, "only a shard's own work waits for its disk") {
  is_behind = true;
  int own = 0;
  int answers = 0;
  work(own);
  answer(answers);
  run(std::nullopt);
  CHECK(own == doctest::Approx(20).epsilon(0.1));
  CHECK(answers > 900);
  bool has_freed = false;
  budget.freeing().start({}, [&has_freed] { has_freed = true; });
  timers.advance(3ms);
  CHECK(has_freed);
  CHECK(budget.hold() == BackgroundBudget::Hold::disk);
}

TEST_CASE_FIXTURE(Budgeted, "a timer that waits for the budget can still be cancelled") {
  is_pressed = true;
  const Instant began = clock.time;
  clock.time += 1h;
  budget.charge(began);
  std::string called;
  const TimerId first = budget.start({}, [&called] { called += "a"; });
  budget.start({}, [&called] { called += "b"; });
  timers.advance(limits::background_pause_most - 1ms);
  CHECK(called.empty());
  budget.cancel(first);
  timers.advance(2ms);
  CHECK(called == "b");
}

}  // namespace coterie::background_budget_test
