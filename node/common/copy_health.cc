#include "node/common/copy_health.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace coterie {
namespace {

/// `shards` has a bit for each shard to consider.
CopyTrouble trouble_of_disks(const DiskTrouble& disks, std::uint64_t shards) {
  if ((disks.failed & shards) != 0) return CopyTrouble::failed;
  if ((disks.hung & shards) != 0) return CopyTrouble::hung;
  return (disks.full & shards) != 0 ? CopyTrouble::full : CopyTrouble::none;
}

CopyTrouble trouble_of_copy(const MemberMeta& meta, PartitionId partition,
                            std::uint32_t partitions) {
  const std::uint64_t shard =
      meta.shards == 0 ? 0 : std::uint64_t{1} << (partition.value % meta.shards);
  const CopyTrouble disk = trouble_of_disks(meta.disks, shard);
  if (is_marked(meta.unsure, partition, partitions)) return std::max(disk, CopyTrouble::refilling);
  if (!is_marked(meta.without_votes, partition, partitions)) return disk;
  return std::max(disk, CopyTrouble::without_votes);
}

}  // namespace

CopyHealth copy_health(const MemberMeta& meta, bool is_reachable, PartitionId partition,
                       std::uint32_t partitions) {
  const CopyTrouble trouble =
      is_reachable ? trouble_of_copy(meta, partition, partitions) : CopyTrouble::away;
  return {.trouble = trouble,
          .can_read = trouble <= CopyTrouble::full,
          .can_write = trouble <= CopyTrouble::without_votes,
          .can_vote = trouble == CopyTrouble::none,
          .is_source = trouble <= CopyTrouble::full};
}

CopyHealth copy_health(const RingView& view, NodeId node, PartitionId partition) {
  const PeerView* peer = view.peer(node);
  if (peer == nullptr) return {.trouble = CopyTrouble::away};
  return copy_health(peer->meta, peer->liveness == wire::Liveness::alive, partition,
                     view.epoch->partitions());
}

CopyTrouble worst_disk(const MemberMeta& meta) {
  return trouble_of_disks(meta.disks, UINT64_MAX);
}

bool has_bad_disk(const MemberMeta& meta) {
  return CopyHealth{.trouble = worst_disk(meta)}.has_bad_disk();
}

bool has_bad_disk(const RingView& view, NodeId node) {
  const PeerView* peer = view.peer(node);
  return peer != nullptr && has_bad_disk(peer->meta);
}

MarkedCopies copies_where(const RingView& view, bool (*is_wanted)(const CopyHealth&)) {
  const std::uint32_t partitions = view.epoch->partitions();
  MarkedCopies out;
  for (const PeerView& peer : view.peers) {
    const bool are_all_alike = peer.meta.unsure.empty() && peer.meta.without_votes.empty() &&
                               worst_disk(peer.meta) == CopyTrouble::none;
    if (are_all_alike && !is_wanted(copy_health(peer.meta, true, {}, partitions))) continue;
    // mark_partitions() would let the partitions of different shards share a bit.
    Bytes marks(partitions / 8, '\0');
    for (std::uint32_t p = 0; p < partitions; ++p) {
      if (!is_wanted(copy_health(peer.meta, true, PartitionId{p}, partitions))) continue;
      marks[p / 8] = static_cast<char>(marks[p / 8] | 1 << p % 8);
    }
    if (marks.find_first_not_of('\0') != Bytes::npos) out.emplace(peer.node, std::move(marks));
  }
  return out;
}

std::vector<SlowNode> avoided_nodes(const RingView& view) {
  std::vector<SlowNode> out = view.slow_nodes();
  std::vector<const PeerView*> troubled;
  for (const PeerView& peer : view.peers) {
    if (worst_disk(peer.meta) == CopyTrouble::none || peer.liveness > wire::Liveness::suspect)
      continue;
    if (view.epoch->member(peer.node) != nullptr) troubled.push_back(&peer);
  }
  for (const PeerView* peer : troubled) {
    // If most disks are full, their nodes are needed for reads and deletes.
    const bool is_needed =
        !has_bad_disk(peer->meta) && 2 * troubled.size() > view.epoch->members().size();
    if (!is_needed && !has_node(out, peer->node)) out.push_back({.node = peer->node});
  }
  std::ranges::sort(out);
  return out;
}

std::string stuck_words(std::uint64_t shards) {
  std::string numbers;
  for (std::uint64_t left = shards; left != 0; left &= left - 1) {
    numbers += (numbers.empty() ? "" : ", ") + std::to_string(std::countr_zero(left));
  }
  return (std::has_single_bit(shards) ? "shard " + numbers + " is" : "shards " + numbers + " are") +
         " stuck in a call of the file system";
}

std::string replace_advice(NodeId node) {
  return "start an empty node, and run `cluster-admin replace " + short_name(node) +
         " ITS_GOSSIP_ADDRESS --yes`";
}

}  // namespace coterie
