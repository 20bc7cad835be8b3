#include "node/transfer/anti_entropy/unchecked_copies.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "ring/sites.h"

namespace coterie::transfer {
namespace {

/// A node looks at its copies once a second, and gossip takes time.
constexpr auto owners_are_new_for = std::chrono::seconds(5);
constexpr std::uint64_t configurations_of_a_change = 3;

bool have_owners_changed(const Epoch& before, const Epoch& after, PartitionId partition) {
  const auto steps = after.configuration(partition).value - before.configuration(partition).value;
  if (steps == 0) return false;
  // In epochs that this node has missed, owners may have gone and come back.
  if (steps > configurations_of_a_change) return true;
  return !std::ranges::is_permutation(before.readers(partition), after.readers(partition)) ||
         std::ranges::any_of(before.holders(partition),
                             [&](NodeId node) { return !after.holds(node, partition); });
}

}  // namespace

std::vector<PartitionId> UncheckedCopies::set_epoch(std::shared_ptr<const Epoch> epoch,
                                                    Instant now) {
  const auto before = std::exchange(epoch_, std::move(epoch));
  std::vector<PartitionId> out;
  if (epoch_->sites().size() < 2) checks_.clear();
  if (before == nullptr || epoch_->sites().size() < 2) return out;
  const bool has_new_sites = !std::ranges::equal(before->sites(), epoch_->sites());
  for (std::uint32_t p = 0; p < epoch_->partitions(); ++p) {
    if (!has_new_sites && !have_owners_changed(*before, *epoch_, PartitionId{p})) continue;
    checks_.erase(PartitionId{p});
    out.push_back(PartitionId{p});
    owners_new_until_ = now + owners_are_new_for;
  }
  return out;
}

void UncheckedCopies::add(PartitionId partition, Instant now) {
  const auto readers = epoch_->readers(partition);
  if (epoch_->sites().size() < 2 || std::ranges::count(readers, self_) == 0) return;
  Check fresh{.since = now};
  for (const NodeId owner : readers) {
    if (owner != self_) (are_apart(*epoch_, self_, owner) ? fresh.far : fresh.near).insert(owner);
  }
  if (!fresh.far.empty()) checks_.insert_or_assign(partition, std::move(fresh));
}

void UncheckedCopies::note_equal(PartitionId partition, NodeId other, Instant began, Instant now) {
  const auto found = checks_.find(partition);
  if (found == checks_.end() || began < found->second.since) return;
  Check& open = found->second;
  if (open.near.erase(other) != 0) open.since = now;
  if (open.near.empty() && open.far.contains(other)) checks_.erase(found);
}

std::vector<UncheckedCopies::Wanted> UncheckedCopies::wanted() const {
  std::vector<Wanted> out;
  for (const auto& [partition, open] : checks_) {
    for (const NodeId other : open.near.empty() ? open.far : open.near) {
      out.push_back({.partition = partition, .other = other, .since = open.since});
    }
  }
  return out;
}

}  // namespace coterie::transfer
