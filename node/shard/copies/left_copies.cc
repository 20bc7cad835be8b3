#include "node/shard/copies/left_copies.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "node/replica/fence_state.h"
#include "node/shard/copies/purge_states.h"

namespace coterie {

void LeftCopies::add(PartitionId partition, std::optional<Generation> purged) {
  Left& left = left_[partition];
  if (purged) left.purged = purged;
}

Result<coordinator::LocalRead> LeftCopies::read(PartitionId partition, BytesView key) const {
  const auto left = left_.find(partition);
  if (left == left_.end() || !left->second.purged) {
    return fail(ErrorCode::not_owner,
                "this node is no longer an owner of partition " + std::to_string(partition.value));
  }
  auto stored = store_.get(Space::records, key);
  if (!stored) return std::unexpected(stored.error());
  const Generation purged = *left->second.purged;
  coordinator::LocalRead out{.generation = purged, .purged = purged};
  if (*stored) out.record = *std::move(*stored);
  return out;
}

std::optional<PartitionId> LeftCopies::next_to_erase() const {
  const auto next =
      std::ranges::find_if(left_, [](const auto& entry) { return entry.second.may_be_erased; });
  return next == left_.end() ? std::nullopt : std::optional(next->first);
}

Wanted LeftCopies::next_page(PartitionId partition, const KeyRange& range) const {
  return page_to_erase(range, left_.at(partition).next_key);
}

Result<void> LeftCopies::erase_some(PartitionId partition, const KeyRange& range) {
  std::vector<Write> writes;
  const auto next = erase_page(store_, page_to_erase(range), writes);
  if (!next) return std::unexpected(next.error());
  const bool is_last = writes.empty();
  if (is_last) {
    writes.push_back({.space = Space::meta, .key = replica::fence_state_key(partition)});
  }
  if (auto done = writer_.write(writes); !done) return std::unexpected(done.error());
  left_.at(partition).next_key = *next;
  if (!is_last) return {};
  (void)store_.clear_damage(partition);
  left_.erase(partition);
  fences_.forget(partition);
  return {};
}

}  // namespace coterie
