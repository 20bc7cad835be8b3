#include <doctest/doctest.h>

#include <set>
#include <string>

#include "node/service/change_numbers.h"
#include "redis_formats/partition_key.h"
#include "ring/token.h"

using namespace coterie;
using coterie::redis::partition_key_of;

TEST_CASE("the partition key is the hash tag, or the key if it has none") {
  CHECK(partition_key_of("a{b}{c}") == "b");
  CHECK(partition_key_of("a{{b}}") == "{b");
  CHECK(partition_key_of("a{}{c}") == "a{}{c}");
  CHECK(partition_key_of(Bytes(392, 'k')) == Bytes(392, 'k'));
  CHECK(partition_key_of(Bytes(393, 'k')) == partition_key_of("a{" + Bytes(393, 'k') + "}"));
  CHECK(partition_key_of("").size() == 12);
  CHECK(slot_of(partition_key_of("")) == 0);
}

TEST_CASE("a shortened partition key keeps the slot of its key, in every slot") {
  std::set<std::uint16_t> slots;
  for (unsigned end = 0; end <= 0xffffU; ++end) {
    // Zero bytes at the beginning do not change the slot.
    const Bytes tail = {static_cast<char>(end >> 8U), static_cast<char>(end)};
    if (!slots.insert(slot_of(tail)).second) continue;
    REQUIRE(slot_of(partition_key_of(Bytes(391, '\0') + tail)) == slot_of(tail));
  }
  CHECK(slots.size() == 16384);
}

TEST_CASE("a slow change keeps room in its register, and does not hold up other keys") {
  service::ChangeNumbers numbers(1);
  const std::uint64_t slow = *numbers.take("a");
  std::uint64_t last = slow;
  for (std::size_t kept = 1; const auto next = numbers.take("a"); ++kept) {
    REQUIRE(kept < limits::register_outcomes);
    REQUIRE(*next > last);
    REQUIRE(numbers.answered_through(*next) < slow);
    last = *next;
    numbers.finish(last);
  }
  const std::uint64_t other = numbers.take("b").value();
  CHECK(numbers.answered_through(other) == other - 1);
  numbers.finish(slow);
  CHECK(numbers.answered_through(numbers.take("a").value()) >= last);
}
