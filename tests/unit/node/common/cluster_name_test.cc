#include "node/common/cluster_name.h"

#include <doctest/doctest.h>

#include "tests/sim/env/file.h"
#include "tests/sim/env/world.h"

namespace coterie::cluster_name_test {

TEST_CASE("who belongs to a cluster keeps its name; before, any will do") {
  sim::SimWorld sim{1};
  const auto node = sim.add_node();
  sim::SimFileSystem disk{sim, node};
  CHECK(keep_cluster_name(disk, "dem0", false));
  CHECK(keep_cluster_name(disk, "demo", false));
  sim.crash(node, sim::Crash::power);
  CHECK(keep_cluster_name(disk, "demo", true));
  const auto other = keep_cluster_name(disk, "dem0", true);
  REQUIRE_FALSE(other);
  CHECK(other.error().code == ErrorCode::refused);
  CHECK(other.error().message.contains("\"demo\""));
  CHECK(other.error().message.contains("\"dem0\""));
  CHECK(keep_cluster_name(disk, "demo", true));
}

TEST_CASE("a node of a cluster that has no name yet takes the one it is given") {
  sim::SimWorld sim{1};
  sim::SimFileSystem disk{sim, sim.add_node()};
  CHECK(keep_cluster_name(disk, "demo", true));
  CHECK_FALSE(keep_cluster_name(disk, "dem0", true));
}

}  // namespace coterie::cluster_name_test
