#include "node/common/copy_health.h"

#include <doctest/doctest.h>

#include "base/wire/feature_bits.h"
#include "tests/unit/node/samples.h"

namespace coterie::copy_health_test {
namespace {

/// Returns the first letters of what the copy can do.
std::string abilities(const MemberMeta& meta, std::uint32_t partition, bool is_reachable = true) {
  const CopyHealth copy = copy_health(meta, is_reachable, PartitionId{partition}, 64);
  return std::string(copy.can_read ? "r" : "") + (copy.can_write ? "w" : "") +
         (copy.can_vote ? "v" : "") + (copy.is_source ? "s" : "");
}

RingView three_nodes(std::uint32_t partitions = 64) {
  RingView view{.epoch = sample_epoch(3, partitions)};
  for (const Member& member : view.epoch->members()) {
    view.peers.push_back(
        {.node = member.id, .liveness = wire::Liveness::alive, .meta = {.shards = 2}});
  }
  return view;
}

}  // namespace

TEST_CASE("a disk takes abilities only from the copies of its own shard") {
  MemberMeta meta{.shards = 4, .disks = {.failed = 1, .hung = 2, .full = 4}};
  CHECK(abilities(meta, 8).empty());
  CHECK(abilities(meta, 9).empty());
  CHECK(abilities(meta, 10) == "rs");
  CHECK(abilities(meta, 11) == "rwvs");
  CHECK(abilities(meta, 11, false).empty());
  meta.without_votes = all_partitions;
  CHECK(abilities(meta, 10) == "rs");
  CHECK(abilities(meta, 11) == "rws");
  meta.unsure = all_partitions;
  CHECK(abilities(meta, 10).empty());
  CHECK(copy_health(meta, true, PartitionId{8}, 64).trouble == CopyTrouble::failed);
}

TEST_CASE("the trouble of disks travels in gossip, with or without the fields before it") {
  MemberMeta meta{.shards = 64,
                  .features = wire::own_features,
                  .disks = {.failed = std::uint64_t{1} << 63, .hung = 2, .full = 5}};
  CHECK(decode_meta(encode_meta(meta)) == meta);
  meta.http = {.host = "web", .port = 80};
  meta.slow = {{node_id(2), true}};
  CHECK(decode_meta(encode_meta(meta) + "more") == meta);
  for (const Address& sentinel : {Address{}, Address{.host = "watch", .port = 1}}) {
    meta.sentinel = sentinel;
    meta.disks.stuck = 0;
    const Bytes as_older_nodes_read = encode_meta(meta);
    meta.disks.stuck = 2;
    CHECK(encode_meta(meta).starts_with(as_older_nodes_read));
    CHECK(decode_meta(encode_meta(meta) + "more") == meta);
  }
}

TEST_CASE("the copies of one shard are marked exactly, also in a large ring") {
  RingView view = three_nodes(4096);
  view.peers[1].meta.disks.failed = 2;
  const auto marks = copies_where(view, [](const CopyHealth& copy) { return !copy.is_source; });
  CHECK(marks.size() == 1);
  CHECK(is_marked(marks, node_id(2), PartitionId{4095}, 4096));
  CHECK_FALSE(is_marked(marks, node_id(2), PartitionId{4094}, 4096));
}

TEST_CASE("requests avoid a node whose disk takes no writes, unless most disks are full") {
  RingView view = three_nodes();
  CHECK(avoided_nodes(view).empty());
  view.peers[2].meta.disks.full = 1;
  CHECK(avoided_nodes(view) == std::vector<SlowNode>{{.node = node_id(3)}});
  view.peers[0].meta.disks.hung = 1;
  CHECK(avoided_nodes(view) == std::vector<SlowNode>{{.node = node_id(1)}});
}

}  // namespace coterie::copy_health_test
