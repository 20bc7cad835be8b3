#include "node/process/descriptor_watch.h"

#include <doctest/doctest.h>

#include <cerrno>

namespace coterie::descriptor_watch_test {

using namespace std::chrono_literals;

TEST_CASE("some descriptors are kept from clients, and the shortage begins before those") {
  CHECK(descriptors_kept(96) == 24);
  CHECK(descriptors_kept(1U << 20) == 1024);
  CHECK(value_files_kept_open(1U << 20, 1) == 64);
  CHECK(value_files_kept_open(1U << 20, 16) == 16);
  CHECK(value_files_kept_open(1024, 8) == 8);
  CHECK(value_files_kept_open(96, 8) == 1);
  CHECK_FALSE(is_short({.open = 60, .most = 96}));
  CHECK(is_short({.open = 70, .most = 96}));
  CHECK(is_short({.open = 96, .most = 96}));
  CHECK_FALSE(is_short({.open = 500, .most = 1024}));
  CHECK_FALSE(is_short({}));  // the operating system does not report the numbers
}

TEST_CASE("the log tells of each trouble at once, and then once a minute") {
  DescriptorWatch watch;
  Instant now = Instant(1h);
  const DescriptorUse few{.open = 50, .most = 1024};
  const DescriptorUse many{.open = 760, .most = 1024};
  CHECK_FALSE(watch.look(now, few, {}));
  const auto first = watch.look(now, many, {});
  REQUIRE(first);
  CHECK(first->find("760 of 1024 file descriptors") != std::string::npos);
  CHECK(first->find("LimitNOFILE") != std::string::npos);
  CHECK_FALSE(watch.look(now + 59s, many, {.refused = 5}));
  const auto second = watch.look(now + 60s, many, {.refused = 7});
  REQUIRE(second);
  CHECK(second->find("7 connections were refused") != std::string::npos);
  now += 1h;
  // The sum is smaller because a door has closed.
  CHECK_FALSE(watch.look(now, few, {.refused = 2}));
  CHECK_FALSE(watch.look(now, few, {.refused = 7}));
  const auto third = watch.look(now, few, {.refused = 7, .failed = 2, .why = ENFILE});
  REQUIRE(third);
  CHECK(third->find("Too many open files in system") != std::string::npos);
  CHECK(third->find("were refused;") == std::string::npos);
}

}  // namespace coterie::descriptor_watch_test
