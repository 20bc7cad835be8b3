#include "base/id_map.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/random.h"

namespace coterie::id_map_test {
namespace {

TEST_CASE("an IdMap holds what a std::map holds, also if the ids collide") {
  for (const unsigned shift : {0U, 16U}) {
    Random random(shift);
    IdMap<BucketId, std::uint64_t> tested;
    std::map<BucketId, std::uint64_t> expected;
    const auto any_id = [&] {
      return BucketId{static_cast<std::uint32_t>(random.below(300) << shift)};
    };
    for (std::uint64_t step = 1; step <= 1000; ++step) {
      const BucketId asked = any_id();
      REQUIRE(tested.get(asked) == (expected.contains(asked) ? expected[asked] : 0));
      const BucketId changed = any_id();
      tested[changed] += step;
      expected[changed] += step;
    }
  }
}

}  // namespace
}  // namespace coterie::id_map_test
