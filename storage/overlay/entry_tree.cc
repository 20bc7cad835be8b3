#include "storage/overlay/entry_tree.h"

#include <algorithm>
#include <new>
#include <utility>

#include "base/check.h"
#include "storage/key_order.h"

namespace coterie {

namespace {

/// An upper bound on the depth of the tree. Reaching it would take about 32^12 entries.
constexpr std::size_t depth_most = 12;

/// The head of a tree node's unused places. No head is above it.
constexpr std::uint64_t unused_head = UINT64_MAX;

}  // namespace

OverlayEntry* OverlayEntry::make(Arena& arena, BytesView key) {
  auto* memory = static_cast<char*>(arena.allocate(sizeof(OverlayEntry) + key.size()));
  auto* entry = new (memory) OverlayEntry();
  auto* bytes = memory + sizeof(OverlayEntry);
  key.copy(bytes, key.size());
  entry->key_ = bytes;
  entry->key_bytes_ = static_cast<std::uint32_t>(key.size());
  return entry;
}

void OverlayEntry::set(Arena& arena, LogPosition position, std::optional<BytesView> value) {
  position_ = position;
  has_value_ = value.has_value();
  is_streamed_ = false;
  if (!value) return;
  if (value->size() > value_room_) {
    value_ = static_cast<char*>(arena.allocate(value->size()));
    value_room_ = static_cast<std::uint32_t>(value->size());
  }
  value->copy(value_, value->size());  // std::ranges::copy of g++ 12 would go byte by byte
  value_bytes_ = static_cast<std::uint32_t>(value->size());
}

void OverlayEntry::adopt(Arena& arena, LogPosition position, Bytes value) {
  position_ = position;
  has_value_ = true;
  is_streamed_ = false;
  value_room_ = value_bytes_ = static_cast<std::uint32_t>(value.size());
  value_ = arena.adopt(std::move(value));
}

/// A tree node, with its keys in sorted order. An inner node has one key per child: the child's
/// smallest key at the time the child was created.
struct EntryTree::Node {
  Node() { heads.fill(unused_head); }

  std::size_t count = 0;
  std::array<std::uint64_t, fan_out> heads;
  std::array<OverlayEntry*, fan_out> entries{};

  /// Returns the index of the first head that is not less than `head`, but at least 1. The unused
  /// places take part, so the search has a fixed number of steps and needs no branch.
  [[nodiscard]] std::size_t first_head_from(std::uint64_t head) const {
    std::size_t at = 0;
#pragma GCC unroll 5
    for (std::size_t step = fan_out / 2; step > 0; step /= 2) {
      at = heads[at + step] < head ? at + step : at;
    }
    return at + 1;
  }
  /// Returns the index of the first key that is not less than `key`. The key at index 0 does not
  /// count, so the result is at least 1.
  [[nodiscard]] std::size_t lower_bound(std::uint64_t head, BytesView key) const {
    const std::size_t at = first_head_from(head);
    return at < count && heads[at] == head ? lower_bound_among_equal(at, key) : at;
  }
  /// Like lower_bound(), if `at` is the first index with the head of `key`.
  [[nodiscard]] std::size_t lower_bound_among_equal(std::size_t at, BytesView key) const {
    std::size_t end = at + 1;
    while (end < count && heads[end] == heads[at]) ++end;
    const auto is_less = [key](const OverlayEntry* entry) { return entry->key() < key; };
    const auto* place = std::partition_point(entries.data() + at, entries.data() + end, is_less);
    return static_cast<std::size_t>(place - entries.data());
  }
  /// Returns true if the key at index `at` is less than `key`.
  [[nodiscard]] bool is_below(std::size_t at, std::uint64_t head, BytesView key) const {
    return heads[at] != head ? heads[at] < head : entries[at]->key() < key;
  }
  /// Prefetches the parts of this tree node that a search or an insertion will read, so that the
  /// cache misses overlap.
  void fetch() const {
    constexpr std::size_t line = 64 / sizeof(std::uint64_t);
    __builtin_prefetch(this);
#pragma GCC unroll 4
    for (std::size_t at = line - 1; at < fan_out; at += line) {
      __builtin_prefetch(&heads[at]);
      __builtin_prefetch(static_cast<const void*>(&entries[at]));
    }
  }
  [[nodiscard]] bool is(std::size_t at, std::uint64_t head, BytesView key) const {
    return at < count && heads[at] == head && entries[at]->key() == key;
  }
  void put(std::size_t at, std::uint64_t head, OverlayEntry* entry) {
    std::copy_backward(heads.begin() + at, heads.begin() + count, heads.begin() + count + 1);
    std::copy_backward(entries.begin() + at, entries.begin() + count, entries.begin() + count + 1);
    heads[at] = head;
    entries[at] = entry;
    ++count;
  }
  /// Moves the keys at index `from` and above to `right`, which must be empty.
  void split(std::size_t from, Node& right) {
    std::copy(heads.begin() + from, heads.begin() + count, right.heads.begin());
    std::copy(entries.begin() + from, entries.begin() + count, right.entries.begin());
    std::fill(heads.begin() + from, heads.end(), unused_head);
    right.count = count - from;
    count = from;
  }
};

struct EntryTree::Leaf : Node {
  Leaf* next = nullptr;
  Leaf* previous = nullptr;
};

struct EntryTree::Inner : Node {
  std::array<Node*, fan_out> children{};
};

/// The path from the root to a leaf: the inner nodes, and the index of the child chosen at each
/// one.
struct EntryTree::Path {
  std::array<Inner*, depth_most> nodes{};
  std::array<std::size_t, depth_most> taken{};
};

EntryTree::Cursor::Cursor(const Leaf* leaf, std::size_t at) : leaf_(leaf), at_(at) {
  skip_end();
}

void EntryTree::Cursor::skip_end() {
  if (leaf_ == nullptr || at_ < leaf_->count) return;
  leaf_ = leaf_->next;  // the next leaf has an entry, because leaves are never empty
  at_ = 0;
}

const OverlayEntry* EntryTree::Cursor::entry() const {
  return leaf_ == nullptr ? nullptr : leaf_->entries[at_];
}

void EntryTree::Cursor::advance() {
  ++at_;
  skip_end();
}

void EntryTree::Cursor::retreat() {
  if (at_ == 0) {
    leaf_ = leaf_->previous;
    if (leaf_ == nullptr) return;
    at_ = leaf_->count;
  }
  --at_;
}

EntryTree::Place EntryTree::descend(std::uint64_t head, BytesView key, Path* path) const {
  Node* node = root_;
  for (std::size_t depth = 0; depth < depth_; ++depth) {
    auto* inner = static_cast<Inner*>(node);
    // Skip this tree node's key at index 0: any key that sorts before the key at index 1 belongs to
    // the first child.
    auto taken = inner->lower_bound(head, key);
    if (!inner->is(taken, head, key)) --taken;
    if (path != nullptr) {
      path->nodes[depth] = inner;
      path->taken[depth] = taken;
    }
    node = inner->children[taken];
    node->fetch();
  }
  auto* leaf = static_cast<Leaf*>(node);
  return {.leaf = leaf, .at = leaf->is_below(0, head, key) ? leaf->lower_bound(head, key) : 0};
}

/// Returns true if `hint_`, the position cached by the last find(), is where `key` is stored or
/// would be inserted. An insert position at either end of a leaf does not count.
bool EntryTree::is_at_hint(std::uint64_t head, BytesView key) const {
  const auto* leaf = hint_.leaf;
  if (leaf == nullptr || hint_.at >= leaf->count) return false;
  if (leaf->is(hint_.at, head, key)) return true;
  return hint_.at > 0 && leaf->is_below(hint_.at - 1, head, key) &&
         !leaf->is_below(hint_.at, head, key);
}

OverlayEntry* EntryTree::find(BytesView key) const {
  if (root_ == nullptr) return nullptr;
  const auto head = key_head(key);
  hint_ = descend(head, key, nullptr);
  const bool is_there = hint_.leaf->is(hint_.at, head, key);
  return is_there ? hint_.leaf->entries[hint_.at] : nullptr;
}

EntryTree::Found EntryTree::find_or_make(Arena& arena, BytesView key) {
  const auto head = key_head(key);
  if (root_ == nullptr) {
    root_ = first_ = last_ = new (arena.allocate(sizeof(Leaf))) Leaf();
    first_->put(0, head, OverlayEntry::make(arena, key));
    return {.entry = first_->entries[0], .is_new = true};
  }
  const auto [leaf, at] = is_at_hint(head, key) ? hint_ : descend(head, key, nullptr);
  if (leaf->is(at, head, key)) return {.entry = leaf->entries[at], .is_new = false};
  auto* entry = OverlayEntry::make(arena, key);
  if (leaf->count < fan_out) {
    leaf->put(at, head, entry);
  } else {
    split_and_insert(arena, head, entry);
  }
  return {.entry = entry, .is_new = true};
}

/// Inserts an entry whose leaf is full. Only this needs the path from the root.
void EntryTree::split_and_insert(Arena& arena, std::uint64_t head, OverlayEntry* entry) {
  Path path;
  const Place place = descend(head, entry->key(), &path);
  auto* leaf = place.leaf;
  auto* right = new (arena.allocate(sizeof(Leaf))) Leaf();
  // An insert at the very end suggests that keys are arriving in ascending order. The old leaf
  // would then get no more keys, so leave it almost full instead of splitting it in half.
  const bool is_last = leaf->next == nullptr && place.at == leaf->count;
  leaf->split(is_last ? fan_out - 1 : fan_out / 2, *right);
  right->next = std::exchange(leaf->next, right);
  right->previous = leaf;
  (right->next != nullptr ? right->next->previous : last_) = right;
  if (place.at > leaf->count) {
    right->put(place.at - leaf->count, head, entry);
  } else {
    leaf->put(place.at, head, entry);
  }
  add_child(arena, path, depth_, right, right->heads[0], right->entries[0]);
}

/// Inserts `child`, a new tree node at `depth`, into its parent, right after the node that it was
/// split from.
void EntryTree::add_child(Arena& arena, const Path& path, std::size_t depth, Node* child,
                          std::uint64_t head, OverlayEntry* least) {
  const auto put = [](Inner& inner, std::size_t at, Node* node, std::uint64_t node_head,
                      OverlayEntry* node_least) {
    std::copy_backward(inner.children.begin() + at, inner.children.begin() + inner.count,
                       inner.children.begin() + inner.count + 1);
    inner.children[at] = node;
    inner.put(at, node_head, node_least);
  };
  if (depth == 0) {
    auto* above = new (arena.allocate(sizeof(Inner))) Inner();
    put(*above, 0, root_, root_->heads[0], root_->entries[0]);
    put(*above, 1, child, head, least);
    root_ = above;
    ++depth_;
    check(depth_ < depth_most, "an overlay is bounded");
    return;
  }
  auto& inner = *path.nodes[depth - 1];
  const auto at = path.taken[depth - 1] + 1;
  if (inner.count < fan_out) return put(inner, at, child, head, least);
  auto* right = new (arena.allocate(sizeof(Inner))) Inner();
  constexpr auto half = fan_out / 2;
  std::copy(inner.children.begin() + half, inner.children.end(), right->children.begin());
  inner.split(half, *right);
  if (at > half) {
    put(*right, at - half, child, head, least);
  } else {
    put(inner, at, child, head, least);
  }
  add_child(arena, path, depth - 1, right, right->heads[0], right->entries[0]);
}

EntryTree::Cursor EntryTree::lower_bound(BytesView key) const {
  if (root_ == nullptr) return {};
  const auto place = descend(key_head(key), key, nullptr);
  return {place.leaf, place.at};
}

EntryTree::Cursor EntryTree::last_below(BytesView key) const {
  if (root_ == nullptr) return {};
  Cursor cursor = key.empty() ? Cursor() : lower_bound(key);
  if (cursor.entry() == nullptr) return {last_, last_->count - 1};
  cursor.retreat();
  return cursor;
}

}  // namespace coterie
