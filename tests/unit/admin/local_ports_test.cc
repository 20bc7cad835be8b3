#include <doctest/doctest.h>

#include <set>
#include <vector>

#include "tools/cluster_admin/local/local_config.h"

namespace coterie::local_ports_test {

// Without reservations, 672 random ports would have about nine duplicates.
TEST_CASE("local clusters whose nodes do not listen yet draw different ports") {
  std::vector<std::vector<admin_tool::LocalConfig>> clusters(12);
  std::set<Address> drawn;
  for (auto& nodes : clusters) {
    REQUIRE(admin_tool::plan_local_nodes(nodes, 8, true));
    for (const auto& node : nodes) {
      drawn.insert({node.client, node.peer, node.gossip, node.admin, node.redis.value(),
                    node.s3.value(), node.http.value()});
    }
  }
  CHECK(drawn.size() == 12 * 8 * 7);
}

}  // namespace coterie::local_ports_test
