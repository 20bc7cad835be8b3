#include "node/ports/admin/health/readiness.h"

#include <doctest/doctest.h>

#include "tests/unit/admin/samples.h"

namespace coterie::admin {

TEST_CASE("a node is ready when its copies count and vote, but for a few that cannot catch up") {
  NodeStatus status = admin_samples::status_of();
  const auto view = std::make_shared<RingView>(*status.view);
  status.view = view;
  CHECK_FALSE(why_unready(status));
  const Bytes one = mark_partitions(std::vector{PartitionId{5}}, 64);
  for (const auto marks : {&MemberMeta::unsure, &MemberMeta::without_votes}) {
    *view = *admin_samples::status_of().view;
    view->peers[1].meta.*marks = one;
    CHECK_FALSE(why_unready(status));
    view->peers[0].meta.*marks = one;
    CHECK_FALSE(why_unready(status));
    view->peers[1].meta.*marks = "";
    CHECK(why_unready(status));
    view->peers[2].liveness = wire::Liveness::dead;
    CHECK_FALSE(why_unready(status));
    view->peers[0].meta.*marks = all_partitions;
    CHECK(why_unready(status));
  }
}

TEST_CASE("one shard can make a node unready") {
  NodeStatus status = admin_samples::status_of();
  SUBCASE("unsure") {
    status.shards[1].unsure_copies = 1;
  }
  SUBCASE("in doubt") {
    status.shards[1].copies_in_doubt = 1;
  }
  SUBCASE("cut off") {
    status.shards[1].standing = service::Standing::cut_off;
  }
  SUBCASE("stopping") {
    status.shards[1].standing = service::Standing::stopping;
  }
  CHECK(why_unready(status));
}

}  // namespace coterie::admin
