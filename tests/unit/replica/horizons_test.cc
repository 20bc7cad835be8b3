#include "node/replica/horizons.h"

#include <doctest/doctest.h>

#include <array>
#include <utility>

namespace coterie::replica {
namespace {

struct ComparedCopy {
  ComparedCopy() { horizons.want(Instant()); }

  [[nodiscard]] std::uint32_t begin() {
    return horizons.begin_round(std::array{&std::as_const(copy)});
  }
  void compare(std::size_t other, std::uint64_t time_ms) {
    horizons.note_equal(copy, others.at(other), {begin(), time_ms}, others);
  }
  [[nodiscard]] Horizons::Facts facts() const { return horizons.facts(copy, key); }

  const Bytes key = "a stored key";
  const std::array<NodeId, 2> others = {{{1, 1}, {1, 2}}};
  PartitionCopy copy{PartitionId{3}, ActorId{7}, ConfigurationNumber{1}, Generation{0}};
  Horizons horizons;
};

TEST_CASE_FIXTURE(ComparedCopy,
                  "a horizon lies a second before the oldest of the last comparisons") {
  compare(0, 10'000);
  CHECK(facts().horizon_ms == 0);
  compare(1, 20'000);
  CHECK(facts().horizon_ms == 9000);
  compare(0, 30'000);
  CHECK(facts().horizon_ms == 19'000);
  compare(1, 0);
  CHECK(facts().horizon_ms == 19'000);
}

TEST_CASE_FIXTURE(ComparedCopy, "a copy that may have lost data has no horizon") {
  compare(0, 10'000);
  compare(1, 10'000);
  CHECK(facts().is_everywhere);
  const std::uint32_t running = begin();
  copy.redraw(ActorId{8});
  CHECK(facts().horizon_ms == 0);
  CHECK_FALSE(facts().is_everywhere);
  horizons.note_equal(copy, others[0], {running, 20'000}, others);
  compare(1, 20'000);
  CHECK(facts().horizon_ms == 0);
}

TEST_CASE_FIXTURE(ComparedCopy,
                  "comparisons from before a change of owners do not count after it") {
  compare(0, 10'000);
  copy.raise_configuration(ConfigurationNumber{4});
  compare(1, 20'000);
  CHECK(facts().horizon_ms == 0);
  compare(0, 30'000);
  CHECK(facts().horizon_ms == 19'000);
}

}  // namespace
}  // namespace coterie::replica
