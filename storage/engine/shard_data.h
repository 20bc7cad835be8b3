#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "storage/counts/shard_counts.h"
#include "storage/engine/checkpointer.h"
#include "storage/engine/hidden_ranges.h"
#include "storage/engine/shard_trees.h"
#include "storage/engine/shard_values.h"
#include "storage/key_order.h"
#include "storage/overlay/overlay.h"
#include "storage/overlay/overlay_memory.h"
#include "storage/records/record_roles.h"
#include "storage/store.h"
#include "storage/table/table.h"

namespace coterie {

/// The data of one shard, as reads see it. It has three layers: the active overlay, which receives
/// new writes; the previous overlay, while it is being checkpointed; and the table. The partitions'
/// Merkle trees are kept in sync with the records.
class ShardData {
 public:
  /// `checkpointer` holds the previous overlay until a checkpoint has moved it to the table.
  /// `worker` is the checkpoint thread.
  ShardData(const RecordRoles& roles, const Table& table, const Checkpointer& checkpointer,
            Worker& worker, ShardValues& values, std::uint32_t partitions);

  /// These functions read one key or scan a range of keys, as Store::read() and Store::scan() do.
  [[nodiscard]] Result<Store::Stored> read(Space space, BytesView key,
                                           Detail detail = Detail::whole) const;
  [[nodiscard]] Result<void> scan(Space space, BytesView from, BytesView to,
                                  const Store::Visitor& visit, Detail detail = Detail::whole,
                                  ScanOrder order = ScanOrder::ascending) const {
    return scan({active_.get(), checkpointer_.frozen(), table_, dropping_}, space, from, to, visit,
                detail, order);
  }
  /// See Store::skim_some().
  [[nodiscard]] Result<Bytes> scan_some(Wanted& page, const Store::Visitor& visit) const;
  /// Visits records in their stored form, as far as one page of a walk reaches. A large value in
  /// the table is only a reference.
  [[nodiscard]] Result<void> scan_stored(const KeyRange& range, const Store::Visitor& visit) const;
  /// See scan_merged().
  struct Layers {
    const Overlay* newer = nullptr;
    const Overlay* older = nullptr;
    const TableView& table;
    const HiddenRanges& hidden;  ///< applies to Space::records
  };
  [[nodiscard]] Result<void> scan(const Layers& layers, Space space, BytesView from, BytesView to,
                                  const Store::Visitor& visit, Detail detail,
                                  ScanOrder order = ScanOrder::ascending) const;
  /// Copies the stored form of a record to `out`, or an erasure if there is no such record.
  [[nodiscard]] Result<void> copy_record(BytesView key, Overlay& out) const;
  /// Returns true if one of the overlays has an entry for the key, so that read() does not need the
  /// table.
  [[nodiscard]] bool is_in_memory(Space space, BytesView key) const {
    return find(space, key) != nullptr;
  }

  /// Returns the stored form of a record that an overlay has.
  [[nodiscard]] BytesView stored_in_memory(BytesView key) const {
    return *find(Space::records, key)->value();
  }
  /// Returns the root of the partition's Merkle tree. Without a tree, its hash and count are 0.
  [[nodiscard]] TreeCell root_of(PartitionId partition) const;

  /// See Store::in_table().
  [[nodiscard]] LogPosition in_table() const {
    return checkpointer_.frozen() != nullptr ? frozen_before_ : frozen_;
  }

  /// Returns the leaf hash of a record that the log has in its stored form.
  [[nodiscard]] std::uint64_t leaf_hash_of(const Write& write) const;

  /// Loads the counts that the last checkpoint stored. The trees must be loaded already.
  [[nodiscard]] Result<void> load_counts(std::uint32_t partitions);
  /// Describes the records that recount_page() reads. Returns nullopt if all counts are trusted.
  [[nodiscard]] std::optional<Wanted> uncounted_page();
  /// Counts the next page of a partition whose counts are missing or in doubt. Returns false if
  /// `store` cannot read it. That partition is then put off.
  [[nodiscard]] bool recount_page(const Store& store);
  /// Updates the counts for a write. Call this just before apply(). `is_packed` says that the value
  /// has its stored form.
  void count(const Write& write, bool is_packed);
  /// Applies a write in its stored form to the active overlay and to the trees. `position` is the
  /// position of its append in the log. May move the value out of `write`.
  void apply(LogPosition position, Write& write);
  /// Hides the partition's records. Once they are gone from the overlays and the table, call
  /// end_drop(). Do not write to the partition before that.
  void begin_drop(PartitionId partition);
  void end_drop(PartitionId partition) { dropping_.remove(range_of(partition, partitions_)); }
  [[nodiscard]] const HiddenRanges& dropping() const { return dropping_; }
  /// Returns what a checkpoint up to `position` must store: the active overlay and the changed
  /// Merkle tree leaves. Later writes go to a new overlay.
  [[nodiscard]] Frozen freeze(LogPosition position);

  [[nodiscard]] ShardTrees& trees() { return trees_; }
  [[nodiscard]] const ShardTrees& trees() const { return trees_; }
  [[nodiscard]] ShardCounts& counts() { return counts_; }
  [[nodiscard]] const Overlay& active() const { return *active_; }
  [[nodiscard]] OverlayMemory& memory() { return memory_; }
  /// The combined size of the active overlay and the one that is being checkpointed.
  [[nodiscard]] std::size_t overlay_bytes() const;
  [[nodiscard]] std::size_t overlay_records() const;

 private:
  [[nodiscard]] const OverlayEntry* find(Space space, BytesView key) const;
  [[nodiscard]] Result<void> scan_visible(const Layers& layers, BytesView from, BytesView to,
                                          const Store::Visitor& visit, ScanOrder order) const;
  void recount(BytesView key);
  [[nodiscard]] std::optional<Weight> weigh_stored(BytesView key, BytesView stored,
                                                   bool may_read_values) const;
  [[nodiscard]] std::optional<Weight> weight_before(const Write& write) const;
  [[nodiscard]] std::optional<Weight> weight_after(const Write& write, bool is_packed) const;

  const RecordRoles& roles_;
  const Table& table_;
  const Checkpointer& checkpointer_;
  ShardValues& values_;
  mutable ShardValues::Buffers buffers_;  // of the last read()
  OverlayMemory memory_;
  std::unique_ptr<Overlay> active_;
  ShardTrees trees_;
  ShardCounts counts_;
  const std::uint32_t partitions_;
  HiddenRanges dropping_;
  // The positions of the last two calls of freeze().
  LogPosition frozen_;
  LogPosition frozen_before_;
};

}  // namespace coterie
