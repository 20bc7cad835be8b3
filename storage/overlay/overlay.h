#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "storage/key_order.h"
#include "storage/overlay/arena.h"
#include "storage/overlay/entry_tree.h"
#include "storage/store.h"

namespace coterie {

class TableView;

/// The writes that are in the log but not yet in the table, sorted by key within each `Space`. The
/// overlay owns the memory of all its entries. Do not use a moved-from overlay.
class Overlay {
 public:
  Overlay() = default;
  explicit Overlay(std::shared_ptr<SpareBlocks> spares) : arena_(std::move(spares)) {}
  Overlay(Overlay&&) = default;
  Overlay& operator=(Overlay&&) = default;

  /// Sets the value of a key, or erases the key if `value` is nullopt. The key and the value are
  /// copied. `position` must not be lower than in earlier calls.
  void apply(LogPosition position, Space space, BytesView key, std::optional<BytesView> value);
  /// Like the function above, but may move a very large value out of `write`.
  void apply(LogPosition position, Write& write);
  /// Copies every entry of `newer` into this overlay. `newer` must have been filled after this one.
  void merge(const Overlay& newer);

  /// Returns null if this overlay has no entry for the key.
  [[nodiscard]] const OverlayEntry* find(Space space, BytesView key) const;
  [[nodiscard]] const EntryTree& entries(Space space) const;
  [[nodiscard]] bool is_empty() const { return records_ == 0; }
  /// The memory in use, including values that were replaced.
  [[nodiscard]] std::size_t bytes() const { return arena_.used_bytes(); }
  [[nodiscard]] std::size_t records() const { return records_; }

 private:
  /// A Bloom filter that keeps all bits of a key in one word. It rules out nearly all absent keys
  /// at the cost of one cache miss. A small overlay has no filter, because it fits in the CPU cache
  /// and is fast to search.
  using Filter = std::array<std::uint64_t, std::size_t{1} << 16>;

  [[nodiscard]] OverlayEntry& entry_for(std::size_t space, BytesView key);
  void make_filter();
  void note(std::uint64_t hash);

  Arena arena_;
  Filter* filter_ = nullptr;
  std::array<EntryTree, spaces> trees_;
  std::size_t records_ = 0;
  LogPosition last_;
};

/// Visits the keys of a range in order. Entries of `newer` replace those of `older`, and both
/// replace those of the table. Either overlay may be null. Stops when the visitor returns false.
/// Errors: those of the table.
[[nodiscard]] Result<void> scan_merged(const Overlay* newer, const Overlay* older,
                                       const TableView& table, Space space, BytesView from,
                                       BytesView to, const Store::Visitor& visit,
                                       ScanOrder order = ScanOrder::ascending);

}  // namespace coterie
