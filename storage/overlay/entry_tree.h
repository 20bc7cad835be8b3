#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "storage/overlay/arena.h"
#include "storage/store.h"

namespace coterie {

/// A key and its latest value in an overlay. Both are stored in the overlay's arena, with the key
/// directly after this object.
class OverlayEntry {
 public:
  [[nodiscard]] static OverlayEntry* make(Arena& arena, BytesView key);

  [[nodiscard]] BytesView key() const { return {key_, key_bytes_}; }
  /// Returns the key's latest value, or nullopt if the key was erased.
  [[nodiscard]] std::optional<BytesView> value() const {
    return has_value_ ? std::optional(BytesView(value_, value_bytes_)) : std::nullopt;
  }
  /// The log position of the append that wrote the value.
  [[nodiscard]] LogPosition position() const { return position_; }
  /// See Write::is_streamed. set() and adopt() clear this flag.
  [[nodiscard]] bool is_streamed() const { return is_streamed_; }
  void mark_streamed() { is_streamed_ = true; }
  /// Replaces the value. Reuses the old value's memory if the new one fits.
  void set(Arena& arena, LogPosition position, std::optional<BytesView> value);
  /// Like set(), but does not copy the value.
  void adopt(Arena& arena, LogPosition position, Bytes value);

 private:
  OverlayEntry() = default;

  LogPosition position_;
  const char* key_ = nullptr;
  char* value_ = nullptr;
  std::uint32_t key_bytes_ = 0;
  std::uint32_t value_bytes_ = 0;
  std::uint32_t value_room_ = 0;
  bool has_value_ = false;
  bool is_streamed_ = false;
};

/// A B+ tree that keeps an overlay's entries in key order. Entries are never removed.
///
/// Two things make it fast. The tree stores the first eight bytes of each key inline, so most
/// comparisons need not load the entry. It also remembers where the last find() ended, because a
/// write usually follows a read of the same key.
///
/// Another thread may call const methods at the same time, except find().
class EntryTree {
 public:
  static constexpr std::size_t fan_out = 32;

  struct Leaf;
  /// Visits entries in key order. Valid until the next insertion.
  class Cursor {
   public:
    Cursor() = default;
    Cursor(const Leaf* leaf, std::size_t at);
    // Returns the current entry, or null if the cursor has passed either end.
    [[nodiscard]] const OverlayEntry* entry() const;
    void advance();
    /// Moves to the previous entry. Requires a current entry.
    void retreat();

   private:
    void skip_end();

    const Leaf* leaf_ = nullptr;
    std::size_t at_ = 0;
  };

  /// Returns the entry for `key`, or null if there is none.
  [[nodiscard]] OverlayEntry* find(BytesView key) const;
  /// The result of find_or_make(): the key's entry. If the key was not in the tree, it is a new
  /// entry without a value.
  struct Found {
    OverlayEntry* entry = nullptr;
    bool is_new = false;
  };
  [[nodiscard]] Found find_or_make(Arena& arena, BytesView key);
  [[nodiscard]] Cursor begin() const { return {first_, 0}; }
  /// Returns a cursor at the first key that is not less than `key`.
  [[nodiscard]] Cursor lower_bound(BytesView key) const;
  /// Returns a cursor at the last key that is less than `key`. An empty `key` means no bound.
  [[nodiscard]] Cursor last_below(BytesView key) const;

 private:
  struct Inner;
  struct Node;
  struct Path;
  struct Place {
    Leaf* leaf = nullptr;
    std::size_t at = 0;
  };

  [[nodiscard]] Place descend(std::uint64_t head, BytesView key, Path* path) const;
  [[nodiscard]] bool is_at_hint(std::uint64_t head, BytesView key) const;
  void split_and_insert(Arena& arena, std::uint64_t head, OverlayEntry* entry);
  void add_child(Arena& arena, const Path& path, std::size_t depth, Node* child, std::uint64_t head,
                 OverlayEntry* least);

  Node* root_ = nullptr;
  std::size_t depth_ = 0;  // number of levels above the leaves
  Leaf* first_ = nullptr;
  Leaf* last_ = nullptr;
  // The position where the last find() ended. An insert at the same position can skip the search
  // from the root.
  mutable Place hint_;
};

}  // namespace coterie
