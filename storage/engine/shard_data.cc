#include "storage/engine/shard_data.h"

#include <utility>

namespace coterie {

ShardData::ShardData(const Table& table, const Checkpointer& checkpointer, Worker& worker,
                     std::uint32_t partitions)
    : table_(table),
      checkpointer_(checkpointer),
      memory_(worker),
      active_(memory_.make_overlay()),
      trees_(partitions) {}

const OverlayEntry* ShardData::find(Space space, BytesView key) const {
  if (const auto* entry = active_->find(space, key)) return entry;
  const auto* frozen = checkpointer_.frozen();
  return frozen != nullptr ? frozen->find(space, key) : nullptr;
}

Result<Store::Stored> ShardData::read(Space space, BytesView key) const {
  if (const auto* entry = find(space, key)) {
    return Store::Stored{.value = entry->value(), .rests_on = entry->position()};
  }
  auto value = table_.get(space, key);
  if (!value) return std::unexpected(std::move(value).error());
  return Store::Stored{.value = *value, .rests_on = {}};
}

Result<void> ShardData::scan(Space space, BytesView from, BytesView to,
                             const Store::Visitor& visit) const {
  return scan_merged(active_.get(), checkpointer_.frozen(), table_, space, from, to, visit);
}

void ShardData::apply(LogPosition position, const Write& write) {
  const bool is_damaged = write.space == Space::records && write.replaces_damaged;
  if (write.space == Space::records && !is_damaged) {
    trees_.change(write.key, write.old_leaf_hash, write.new_leaf_hash);
  }
  active_->apply(position, write.space, write.key, write.value);
  if (is_damaged) recount(write.key);
}

/// Recomputes the tree leaf of `key` from all its records. If reading them fails, the leaf stays
/// wrong until the store next recomputes it. Meanwhile anti-entropy compares more records than
/// necessary, but misses no difference.
void ShardData::recount(BytesView key) {
  (void)trees_.recount(key, [this](BytesView from, BytesView to, const Store::Visitor& visit) {
    return scan(Space::records, from, to, visit);
  });
}

Frozen ShardData::freeze(LogPosition position) {
  Frozen frozen{
      .overlay = std::move(*active_), .leaves = trees_.take_changed(), .position = position};
  active_ = memory_.make_overlay();
  return frozen;
}

std::size_t ShardData::overlay_bytes() const {
  const auto* frozen = checkpointer_.frozen();
  return active_->bytes() + (frozen != nullptr ? frozen->bytes() : 0);
}

std::size_t ShardData::overlay_records() const {
  const auto* frozen = checkpointer_.frozen();
  return active_->records() + (frozen != nullptr ? frozen->records() : 0);
}

}  // namespace coterie
