#include "storage/lmdb/tree_cursor.h"

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "base/limits.h"
#include "storage/key_order.h"
#include "storage/lmdb/guard.h"

namespace coterie::lmdb {
namespace {

template <class Fields>
Fields fields_at(const char* bytes) {
  Fields fields;
  std::memcpy(&fields, bytes, sizeof fields);
  return fields;
}

BytesView key_of_node(const char* node) {
  return {node + sizeof(NodeHead), fields_at<NodeHead>(node).key_bytes};
}

/// Reads one byte of each page of `bytes`, so that a fault comes while it is guarded.
[[gnu::always_inline]] inline void touch_pages(BytesView bytes) {
  if (bytes.empty()) return;
  if (bytes.size() > smallest_page_bytes) {
    ask_for_pages(bytes.data(), std::min(bytes.size(), limits::value_bytes_most));
  }
  [[maybe_unused]] volatile char seen = 0;
  for (std::size_t at = 0; at < bytes.size(); at += smallest_page_bytes) seen = bytes[at];
  seen = bytes.back();
}

/// Sets `item` to a node of a leaf. Returns false if the node is damaged.
inline bool show_node(const MappedFile& file, const char* node, runs::SortedCursor::Item& item) {
  const auto head = fields_at<NodeHead>(node);
  const BytesView key = key_of_node(node);
  if (key.empty() || key.size() > limits::table_key_bytes) return false;
  if ((head.flags & duplicates_node) != 0) return false;
  const char* value = key.data() + key.size();
  if ((head.flags & large_value_node) != 0) {
    const char* page = file.page(fields_at<std::size_t>(value));
    if (page == nullptr) return false;
    value = page + sizeof(PageHead);
  }
  if (!file.contains({value, head.value_bytes})) return false;
  item = {.key = key, .value = {value, head.value_bytes}};
  return true;
}

}  // namespace

inline const char* TreeCursor::Level::node(std::size_t index) const {
  return page + fields_at<std::uint16_t>(page + sizeof(PageHead) + index * sizeof(std::uint16_t));
}

inline std::size_t TreeCursor::Level::child() const {
  const auto head = fields_at<NodeHead>(node(at));
  return std::uint64_t{head.flags} << 32 | head.value_bytes;
}

/// In a leaf, returns the first node whose key is not below `key`, or `nodes`. In a branch, returns
/// the node whose child covers `key`.
inline std::size_t TreeCursor::Level::search(BytesView key) const {
  const std::uint64_t head = key_head(key);
  std::size_t low = is_leaf ? 0 : 1;
  for (std::size_t end = nodes; low < end;) {
    const std::size_t middle = (low + end - 1) / 2;
    const BytesView other = key_of_node(node(middle));
    const std::uint64_t other_head = key_head(other);
    if (other_head == head && other == key) return middle;
    if (other_head != head ? other_head < head : other < key) {
      low = middle + 1;
    } else {
      end = middle;
    }
  }
  return is_leaf ? low : low - 1;
}

/// Extends the path from the page `number` down to a leaf. `choose` picks the node of each page.
template <class Choose>
TreeCursor::Found TreeCursor::descend(std::size_t number, const Choose& choose) {
  if (depth_ == 0 && number == no_page) return Found::end;
  while (depth_ < depth_most) {
    const char* page = file_.page(number);
    if (page == nullptr) break;
    const auto head = fields_at<PageHead>(page);
    if ((head.flags & (branch_page | leaf_page)) == 0 || (head.flags & duplicates_page) != 0) break;
    if (head.lower < sizeof(PageHead) || head.lower > file_.page_bytes()) break;
    Level level{.page = page,
                .nodes = (head.lower - sizeof(PageHead)) / sizeof(std::uint16_t),
                .is_leaf = (head.flags & branch_page) == 0};
    if (level.nodes < (level.is_leaf ? 1U : 2U)) break;
    level.at = choose(level);
    path_[depth_++] = level;
    if (level.is_leaf) return Found::item;
    number = level.child();
  }
  return Found::damage;
}

/// Moves to the first key that is not below `key`.
TreeCursor::Found TreeCursor::go_to(BytesView key) {
  depth_ = 0;
  const Found found = descend(root_, [key](const Level& level) { return level.search(key); });
  if (found != Found::item) return found;
  Level& leaf = path_[depth_ - 1];
  if (leaf.at < leaf.nodes) return found;
  leaf.at = leaf.nodes - 1;
  return step(true);
}

/// Moves to the first or the last key below the page `number`.
TreeCursor::Found TreeCursor::go_to_edge(std::size_t number, bool is_first) {
  return descend(number, [=](const Level& level) { return is_first ? 0 : level.nodes - 1; });
}

inline TreeCursor::Found TreeCursor::step(bool is_forward) {
  const std::size_t leaf_depth = depth_;
  for (; depth_ > 0; --depth_) {
    Level& level = path_[depth_ - 1];
    if (level.at == (is_forward ? level.nodes - 1 : 0)) continue;
    level.at = is_forward ? level.at + 1 : level.at - 1;
    if (level.is_leaf) return Found::item;
    const Found found = go_to_edge(level.child(), is_forward);
    // All leaves are equally deep. A damaged link to another level would skip keys.
    return depth_ == leaf_depth ? found : Found::damage;
  }
  return Found::end;
}

/// Sets `item` to the node at the end of the path.
inline TreeCursor::Found TreeCursor::show(Item& item) const {
  const Level& leaf = path_[depth_ - 1];
  return show_node(file_, leaf.node(leaf.at), item) ? Found::item : Found::damage;
}

/// Runs `walk`, and reads the item at which it ends.
template <class Walk>
TreeCursor::Found TreeCursor::read(Item& item, const Walk& walk) {
  return guarded(Found::damage, [this, &item, walk] {
    Found found = walk();
    if (found == Found::item) found = show(item);
    if (found != Found::item) return found;
    touch_pages(item.key);
    touch_pages(item.value);
    return found;
  });
}

TreeCursor::Found TreeCursor::seek(BytesView key, Item& item) {
  return read(item, [this, key] { return go_to(key); });
}

TreeCursor::Found TreeCursor::move(Move where, Item& item) {
  return read(item, [this, where] {
    if (where == Move::next || where == Move::previous) return step(where == Move::next);
    depth_ = 0;
    return go_to_edge(root_, where == Move::first);
  });
}

TreeCursor::Found TreeCursor::locate(BytesView key, Item& item) {
  return guarded(Found::damage, [&] {
    Found found = go_to(key);
    if (found == Found::item) found = show(item);
    return found == Found::item && item.key != key ? Found::end : found;
  });
}

std::size_t node_offset(const MappedFile& file, const runs::SortedCursor::Item& item) {
  return static_cast<std::size_t>(item.key.data() - file.page(0)) - sizeof(NodeHead);
}

bool read_node(const MappedFile& file, std::size_t offset, BytesView key,
               runs::SortedCursor::Item& item) {
  constexpr std::size_t line_bytes = 64;
  const char* node = file.at(offset);
  if (node == nullptr) return false;
  // A small record covers about three cache lines. This lets their misses overlap.
  __builtin_prefetch(node + line_bytes);
  __builtin_prefetch(node + 2 * line_bytes);
  return guarded(false, [&] {
    if (key_of_node(node) != key || !show_node(file, node, item)) return false;
    touch_pages(item.value);
    return true;
  });
}

}  // namespace coterie::lmdb
