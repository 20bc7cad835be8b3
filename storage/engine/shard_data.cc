#include "storage/engine/shard_data.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "storage/counts/weight.h"
#include "storage/records/record.h"
#include "storage/walker.h"

namespace coterie {
namespace {

/// Shows the entries of a table until a budget is used up. The erasures of the overlays have a
/// second budget of the same size.
class TableWithBudget final : public TableView {
 public:
  TableWithBudget(const Table& table, std::size_t& entries)
      : table_(table), entries_(entries), erasures_(entries) {}

  Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                       const Store::Visitor& visit) const override {
    if (!unread_.empty()) return {};
    auto unread = table_.scan_some(order, space, from, to, entries_, visit);
    if (!unread) return std::unexpected(std::move(unread).error());
    if (!unread->empty()) unread_ = *std::move(unread);
    return {};
  }
  BytesView unread() const override { return unread_; }
  bool may_pass(BytesView key) const override {
    if (erasures_ == 0) {
      unread_ = key;
      return false;
    }
    --erasures_;
    return true;
  }
  [[nodiscard]] std::size_t left() const { return std::min(entries_, erasures_); }

 private:
  const Table& table_;
  std::size_t& entries_;
  mutable std::size_t erasures_;
  mutable Bytes unread_;
};

}  // namespace

ShardData::ShardData(const RecordRoles& roles, const Table& table, const Checkpointer& checkpointer,
                     Worker& worker, ShardValues& values, std::uint32_t partitions)
    : roles_(roles),
      table_(table),
      checkpointer_(checkpointer),
      values_(values),
      memory_(worker),
      active_(memory_.make_overlay()),
      trees_(partitions),
      counts_(partitions),
      partitions_(partitions) {}

const OverlayEntry* ShardData::find(Space space, BytesView key) const {
  if (const auto* entry = active_->find(space, key)) return entry;
  const auto* frozen = checkpointer_.frozen();
  return frozen != nullptr ? frozen->find(space, key) : nullptr;
}

Result<Store::Stored> ShardData::read(Space space, BytesView key, Detail detail) const {
  buffers_.release();
  Store::Stored out;
  if (!dropping_.is_empty() && space == Space::records && dropping_.contains(key)) return out;
  const auto* entry = find(space, key);
  if (entry != nullptr) {
    out = {.value = entry->value(),
           .rests_on = entry->position(),
           .is_streamed = entry->is_streamed()};
  } else {
    auto value = table_.get(space, key);
    if (!value) return std::unexpected(std::move(value).error());
    out.value = *value;
  }
  if (!out.value) return out;
  const auto source = entry != nullptr ? ShardValues::Source::memory : ShardValues::Source::table;
  auto loaded = values_.load({.space = space, .key = key}, *out.value, source, detail, buffers_);
  if (!loaded) return std::unexpected(std::move(loaded).error());
  out.value = loaded->value;
  out.is_outline = loaded->is_outline;
  for (Bytes* buffer : {&buffers_.from_file, &buffers_.unpacked}) {
    if (buffer->data() == out.value->data()) out.buffer = buffer;
  }
  return out;
}

Result<void> ShardData::scan(const Layers& layers, Space space, BytesView from, BytesView to,
                             const Store::Visitor& visit, Detail detail, ScanOrder order) const {
  ShardValues::Buffers buffers;
  Result<void> read;
  const auto load = [&](BytesView key, BytesView stored) {
    buffers.release();
    auto loaded = values_.load({.space = space, .key = key}, stored, ShardValues::Source::table,
                               detail, buffers);
    if (loaded) return visit(key, loaded->value);
    read = std::unexpected(std::move(loaded).error());
    return false;
  };
  auto scanned = layers.hidden.is_empty() || space != Space::records
                     ? scan_merged(layers.newer, layers.older, layers.table, space, from, to,
                                   std::cref(load), order)
                     : scan_visible(layers, from, to, std::cref(load), order);
  return scanned ? read : scanned;
}

Result<Bytes> ShardData::scan_some(Wanted& page, const Store::Visitor& visit) const {
  const TableWithBudget table(table_, page.entries);
  bool goes_on = true;
  // When the table has ended early, the entries of the overlays must end at the same key.
  const auto pass_on = [&](BytesView key, BytesView value) {
    const BytesView unread = table.unread();
    const bool is_read = unread.empty() || (page.descends ? key > unread : key < unread);
    return is_read && (goes_on = visit(key, value));
  };
  auto done = scan({active_.get(), checkpointer_.frozen(), table, dropping_}, page.space, page.key,
                   page.to, std::cref(pass_on), page.detail,
                   page.descends ? ScanOrder::descending : ScanOrder::ascending);
  if (!done) return std::unexpected(std::move(done).error());
  page.entries = table.left();
  return Bytes(goes_on ? table.unread() : "");
}

Result<void> ShardData::scan_stored(const KeyRange& range, const Store::Visitor& visit) const {
  std::size_t entries = limits::walk_page_entries;
  return scan_merged(active_.get(), checkpointer_.frozen(), TableWithBudget(table_, entries),
                     Space::records, range.from, range.to, visit);
}

Result<void> ShardData::scan_visible(const Layers& layers, BytesView from, BytesView to,
                                     const Store::Visitor& visit, ScanOrder order) const {
  std::vector<KeyRange> parts = layers.hidden.visible_parts(from, to);
  if (order == ScanOrder::descending) std::ranges::reverse(parts);
  bool goes_on = true;
  const auto pass_on = [&](BytesView key, BytesView value) { return goes_on = visit(key, value); };
  for (const KeyRange& part : parts) {
    auto done = scan_merged(layers.newer, layers.older, layers.table, Space::records, part.from,
                            part.to, pass_on, order);
    if (!done || !goes_on) return done;
  }
  return {};
}

void ShardData::begin_drop(PartitionId partition) {
  dropping_.add(range_of(partition, partitions_));
  trees_.drop(partition);
  counts_.drop(partition);
}

Result<void> ShardData::copy_record(BytesView key, Overlay& out) const {
  const auto* entry = find(Space::records, key);
  out.apply({}, Space::records, key, entry != nullptr ? entry->value() : std::nullopt);
  if (entry != nullptr) return {};
  const Table::Entry wanted{.key = key, .value = {}};
  return table_.look_up_apart({&wanted, 1}, [&](const Table::Entry& /*entry*/, BytesView stored) {
    out.apply({}, Space::records, key, stored);
  });
}

std::uint64_t ShardData::leaf_hash_of(const Write& write) const {
  if (!write.value) return 0;
  ShardValues::Buffers buffers;
  const auto loaded = values_.load({.space = write.space, .key = write.key}, *write.value,
                                   ShardValues::Source::table, Detail::outline, buffers);
  return loaded ? stored_leaf_hash(write.key, loaded->value) : 0;
}

TreeCell ShardData::root_of(PartitionId partition) const {
  const PartitionTree* tree = trees_.tree(partition);
  return tree == nullptr ? TreeCell() : tree->root();
}

Result<void> ShardData::load_counts(std::uint32_t partitions) {
  for (PartitionId partition; partition.value < partitions; ++partition.value) {
    if (trees_.tree(partition) == nullptr) continue;
    const auto stored = table_.get(Space::meta, ShardCounts::meta_key(partition));
    if (!stored) return std::unexpected(stored.error());
    counts_.restore(partition, root_of(partition), *stored);
  }
  return {};
}

/// Returns nullopt if the record is damaged, or if its weight needs values that may not be read.
std::optional<Weight> ShardData::weigh_stored(BytesView key, BytesView stored,
                                              bool may_read_values) const {
  ShardValues::Buffers buffers;
  const auto load = [&](Detail detail) {
    return values_.load({.space = Space::records, .key = key}, stored, ShardValues::Source::table,
                        detail, buffers);
  };
  auto loaded = load(Detail::outline);
  if (loaded && loaded->is_outline && !loaded->value_bytes) {
    if (!may_read_values) return std::nullopt;
    loaded = load(Detail::whole);
  }
  if (!loaded || !open_record(key, loaded->value)) return std::nullopt;
  Weight weight = weigh(roles_, key, loaded->value);
  if (!weight.is_empty()) weight.counts.bytes += loaded->value_bytes.value_or(0);
  return weight;
}

std::optional<Weight> ShardData::weight_before(const Write& write) const {
  if (write.replaces_damaged) return std::nullopt;
  if (write.old_weight) return write.old_weight;
  if (write.value && write.old_leaf_hash == 0) return Weight();
  const auto* entry = find(Space::records, write.key);
  const auto stored = entry != nullptr ? Result<std::optional<BytesView>>(entry->value())
                                       : table_.get(Space::records, write.key);
  if (!stored) return std::nullopt;
  // Erasures come in large batches, which must not wait for large values.
  return *stored ? weigh_stored(write.key, **stored, write.value.has_value()) : Weight();
}

std::optional<Weight> ShardData::weight_after(const Write& write, bool is_packed) const {
  if (!write.value) return Weight();
  if (write.new_weight) return write.new_weight;
  if (is_packed) return weigh_stored(write.key, *write.value, true);
  return weigh(roles_, write.key, *write.value);
}

std::optional<Wanted> ShardData::uncounted_page() {
  auto range = counts_.unread();
  if (!range) return std::nullopt;
  return Wanted{.key = std::move(range->from),
                .to = std::move(range->to),
                .records = limits::scan_page_records,
                .bytes = limits::scan_page_bytes};
}

bool ShardData::recount_page(const Store& store) {
  const auto page = uncounted_page();
  if (!page) return true;
  const auto next = walk_page(store, *page, [this](BytesView key, BytesView record) {
    // A damaged record weighs nothing. Its repair has the partition counted again.
    counts_.recount(key, open_record(key, record) ? weigh(roles_, key, record) : Weight());
    return Visit::go_on;
  });
  if (!next) counts_.put_off_recount();
  if (next) counts_.end_recount_page(*next);
  return next.has_value();
}

void ShardData::count(const Write& write, bool is_packed) {
  if (write.space != Space::records) return;
  const bool is_same_version = write.old_leaf_hash == write.new_leaf_hash;
  if (write.value && is_same_version && !write.replaces_damaged) return;
  const std::optional<Weight> before = weight_before(write);
  const std::optional<Weight> after = weight_after(write, is_packed);
  if (before && after) return counts_.change(write.key, *before, *after);
  counts_.distrust(trees_.partition_of(write.key));
}

void ShardData::apply(LogPosition position, Write& write) {
  const bool is_damaged = write.space == Space::records && write.replaces_damaged;
  if (write.space == Space::records && !is_damaged) {
    trees_.change(write.key, write.old_leaf_hash, write.new_leaf_hash);
  }
  active_->apply(position, write);
  if (is_damaged) recount(write.key);
}

/// Recomputes the tree leaf of `key` from all its records. If reading them fails, the leaf stays
/// wrong until the store next recomputes it. Meanwhile anti-entropy compares more records than
/// necessary, but misses no difference.
void ShardData::recount(BytesView key) {
  (void)trees_.recount(key, [this](BytesView from, BytesView to, const Store::Visitor& visit) {
    return scan(Space::records, from, to, visit, Detail::outline);
  });
}

Frozen ShardData::freeze(LogPosition position) {
  Frozen frozen{
      .overlay = std::move(*active_), .leaves = trees_.take_changed(), .position = position};
  for (const PartitionId partition : counts_.take_changed()) {
    frozen.counts[partition] = counts_.encode(partition, root_of(partition));
  }
  active_ = memory_.make_overlay();
  frozen_before_ = std::exchange(frozen_, position);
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
