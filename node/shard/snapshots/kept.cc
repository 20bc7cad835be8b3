#include "node/shard/snapshots/kept.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/replica/register_votes.h"

namespace coterie::snapshots {

Kept::Kept(Moment moment, HeldCopies& held)
    : moment_(std::move(moment)), held_(held), quorum_(*moment_.epoch, moment_.buckets) {
  const Epoch& epoch = *moment_.epoch;
  bool has_registers = false;
  Durability weakest = Durability::commit;
  for (const BucketId id : moment_.buckets) {
    has_registers = has_registers || epoch.bucket(id)->is_linearizable();
    if (epoch.bucket(id)->durability == Durability::interval) weakest = Durability::interval;
  }
  for (PartitionId partition{0}; partition.value < epoch.partitions(); ++partition.value) {
    const replica::PartitionCopy* copy = held.copy(partition);
    if (copy == nullptr) continue;
    const wire::ReplicaScope scope{.partition = partition,
                                   .configuration = epoch.configuration(partition)};
    const bool counts = held.find(scope, replica::Use::read, weakest) &&
                        (!has_registers || held.find_voter(scope, replica::Use::read));
    if (counts) copies_.emplace(partition, Copy{*copy});
  }
}

bool Kept::has(BucketId bucket) const {
  return std::ranges::binary_search(moment_.buckets, bucket);
}

Bytes Kept::own_copies() const {
  Bytes out;
  for (const auto& [partition, copy] : copies_) wire::append_copy(out, {moment_.self, partition});
  return out;
}

Result<void> Kept::open(BytesView copies) {
  for (auto& [partition, copy] : copies_) copy.sources = {moment_.self};
  for (const auto& [node, partition] : wire::read_copies(copies)) {
    const auto found = copies_.find(partition);
    if (found == copies_.end() || !moment_.epoch->holds(node, partition)) continue;
    auto& sources = found->second.sources;
    if (std::ranges::count(sources, node) == 0) sources.push_back(node);
  }
  for (const auto& [partition, copy] : copies_) {
    if (quorum_.is_reached(partition, copy.sources)) continue;
    return fail(ErrorCode::unavailable, "too few complete copies of partition " +
                                            std::to_string(partition.value) + " took part");
  }
  return {};
}

std::vector<NodeId> Kept::sources(PartitionId partition) const {
  const auto found = copies_.find(partition);
  return found == copies_.end() ? std::vector<NodeId>() : found->second.sources;
}

void Kept::note_answer(NodeId node, PartitionId partition, const Error* failure) {
  away_.erase(node);
  if (failure == nullptr) return;
  if (failure->code == ErrorCode::unavailable) away_.insert(node);
  if (failure->code == ErrorCode::not_found) std::erase(copies_.at(partition).sources, node);
}

Wanted Kept::wanted(const wire::SnapshotScan& scan) const {
  return {.key = Bytes(scan.from),
          .to = Bytes(scan.to),
          .records = limits::scan_page_records + 1,
          .bytes = limits::scan_page_bytes,
          .pinned = moment_.records->table()};
}

Result<CopyPage> Kept::page(const wire::SnapshotScan& scan) {
  const auto found = copies_.find(scan.partition);
  if (found == copies_.end()) return fail(ErrorCode::not_found, "the snapshot lacks this copy");
  const replica::PartitionCopy& copy = found->second.state;
  auto out = read_page({.scan = std::bind_front(&StoreSnapshot::scan, moment_.records.get()),
                        .on_damage =
                            [&](BytesView key, const Error& why) {
                              // A repair mends only the live record, so a repeated read meets this
                              // one again.
                              if (std::exchange(last_damaged_, Bytes(key)) != key)
                                held_.note_damaged(scan.partition, key);
                              return fail(ErrorCode::unsure,
                                          "this copy of a record is damaged: " + why.message);
                            },
                        .epoch = *moment_.epoch,
                        .from = scan.from,
                        .to = scan.to,
                        .has_pages = scan.has_pages});
  if (!out) return out;
  for (const auto& [key, record] : out->entries) {
    if (scan.has_pages || !is_register(record)) continue;
    const auto vote = replica::vote_on_read(copy, key, record);
    if (!vote) return fail(ErrorCode::unsure, vote.error().message);
  }
  out->rests = {.generation = copy.generation(), .purged = copy.purged()};
  return out;
}

}  // namespace coterie::snapshots
