#include "bench/machine/probe.h"

#include <doctest/doctest.h>

namespace coterie::bench {

TEST_CASE("messages of puts and gets go to three nodes and back, with one and more in progress") {
  for (const std::size_t pipeline : {1U, 16U}) {
    for (const std::size_t asked : {0U, 1U, 2U}) {
      CAPTURE(pipeline);
      CAPTURE(asked);
      const auto result = probe_quorum({.connections = 5,
                                        .pipeline = pipeline,
                                        .is_put = asked == 2,
                                        .asked = asked,
                                        .duration = std::chrono::milliseconds(20)});
      REQUIRE(result);
      CHECK(result->operations > 0);
      CHECK(result->latency.count() == result->operations);
      CHECK(result->server_cpu_seconds > 0);
    }
  }
}

TEST_CASE("a quorum has no more than three nodes, and somebody asks it") {
  CHECK_FALSE(probe_quorum({.asked = 3}));
  CHECK_FALSE(probe_quorum({.connections = 0}));
}

}  // namespace coterie::bench
