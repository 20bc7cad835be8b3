#include "base/lifeline.h"

#include <doctest/doctest.h>

#include <memory>

namespace coterie {
namespace {

TEST_CASE("a guarded callback runs until its lifeline ends") {
  auto lifeline = std::make_unique<Lifeline>();
  int sum = 0;
  auto add = lifeline->guard([&sum](int number) { sum += number; });
  add(1);
  add(2);
  SUBCASE("cut") {
    lifeline->cut();
  }
  SUBCASE("destroyed") {
    lifeline.reset();
  }
  SUBCASE("replaced") {
    *lifeline = {};
  }
  add(4);
  CHECK(sum == 3);
}

TEST_CASE("a cut lifeline stays cut for later callbacks") {
  Lifeline lifeline;
  CHECK_FALSE(lifeline.is_cut());
  lifeline.cut();
  CHECK(lifeline.is_cut());
  bool has_run = false;
  lifeline.guard([&has_run] { has_run = true; })();
  CHECK_FALSE(has_run);
}

TEST_CASE("a callback may destroy its lifeline, which stops the others at once") {
  auto lifeline = std::make_unique<Lifeline>();
  int sum = 0;
  auto other = lifeline->guard([&sum] { sum += 4; });
  lifeline->guard([&, kept = std::make_unique<int>(1)](std::unique_ptr<int> given) {
    lifeline.reset();
    other();
    sum += *kept + *given;
  })(std::make_unique<int>(2));
  CHECK(sum == 3);
}

}  // namespace
}  // namespace coterie
