#include <doctest/doctest.h>

#include <set>

#include "client/feed/coverage.h"
#include "tests/unit/node/samples.h"

namespace coterie::client::feed {

TEST_CASE("with local writes, a reader has a gap if the notes of one site's majority are lost") {
  EpochContents contents = epoch_of_two_sites()->contents();
  const auto has_gap = [&contents](const std::set<NodeId>& lost) {
    const Epoch epoch = *Epoch::make(contents);
    FeedCursor cursor;
    cursor.bucket_id = BucketId{1};
    cursor.end_partition = epoch.partitions();
    follow_members(cursor, epoch, [](NodeId) { return std::uint16_t{1}; });
    settle(cursor, epoch);
    for (auto& node : cursor.nodes) node.is_missing = lost.contains(node.id);
    return gap_in(cursor, epoch).has_value();
  };
  CHECK_FALSE(has_gap({node_id(4), node_id(5)}));
  contents.buckets[0].r_sites = contents.buckets[0].w_sites = SiteQuorum::local;
  contents.buckets[0].r = contents.buckets[0].w = 4;
  CHECK(has_gap({node_id(4), node_id(5)}));
  CHECK_FALSE(has_gap({node_id(1), node_id(5)}));
}

}  // namespace coterie::client::feed
