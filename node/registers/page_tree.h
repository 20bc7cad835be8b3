#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "node/registers/pages.h"

namespace coterie::registers {

/// Returns true if a record has expired, or if a link leads to such a record.
template <class Item>
[[nodiscard]] bool is_due(const Item& item, std::uint64_t now_ms) {
  return item.expires_ms != 0 && item.expires_ms <= now_ms;
}

/// The records of a register, stored as a B-tree. Each page stores the record count of each child's
/// subtree, so lookup by index is as fast as lookup by sort key. A page is split when it grows too
/// large, and erased when it is empty. Once a page is found missing or an error occurs
/// (Pages::is_stuck()), the tree appears empty and ignores writes.
class PageTree {
 public:
  PageTree(Pages& pages, std::size_t page_bytes) : pages_(pages), page_bytes_(page_bytes) {}

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::optional<RegisterEntry> find(BytesView sort_key);
  /// Returns the record at `index` in sort key order, or an empty record if the index is too large.
  [[nodiscard]] RegisterEntry at(std::size_t index);
  /// Returns the index of the first record whose sort key is not less than `sort_key`.
  [[nodiscard]] std::size_t position(BytesView sort_key);
  /// Returns any one record that has expired by `now_ms`, or nullopt if no record has expired.
  [[nodiscard]] std::optional<RegisterEntry> expired(std::uint64_t now_ms);
  /// Returns the first expired record of a range, or the last one if `descends` is set. It reads
  /// only pages with expired records.
  [[nodiscard]] std::optional<RegisterEntry> expired(std::uint64_t now_ms, const SortKeyRange& keys,
                                                     bool descends);
  /// Like find(), but also works if the tree is stuck, and notes further missing pages. One fetch
  /// then brings the pages for many records.
  std::optional<RegisterEntry> probe(BytesView sort_key);
  /// Notes the first missing pages of the tree, until about `most` are noted.
  void probe_all(std::size_t most) { probe(pages_.root(), 0, SIZE_MAX, most); }

  /// Notes the missing pages that hold the records with indexes in [first, end).
  void probe(std::size_t first, std::size_t end) { probe(pages_.root(), first, end); }
  [[nodiscard]] std::size_t page_bytes() const { return page_bytes_; }

  /// Inserts a record, or replaces the record with the same sort key. The bytes that `entry` points
  /// to must outlive this tree's Pages object.
  void put(const RegisterEntry& entry) { put(std::span(&entry, 1)); }
  /// The same for several records, whose sort keys must ascend.
  void put(std::span<const RegisterEntry> entries);
  /// Removes the records from `from` up to but not including `to`. Only the pages at the two ends
  /// of the range are read.
  void remove(BytesView from, BytesView to);
  /// Like the overload above, but the range may lack a bound. The page at that end of the range is
  /// then not read.
  void remove(const SortKeyRange& keys);
  /// Removes all expired records from the leaf in which this sort key belongs, and returns them.
  std::vector<RegisterEntry> remove_expired(BytesView sort_key, std::uint64_t now_ms);
  void clear();
  /// Undoes all modifications that the register's current, unfinished change has made to this tree.
  void undo();

  // The methods below are for code that changes pages by itself.

  /// Call this after such a change.
  void forget_position() { last_leaf_ = nullptr; }
  /// Updates the link to a child that has changed. Splits or erases the child if necessary.
  void mend_link(Page& page, std::size_t link);
  /// Removes a link with all pages below it, and reads none of them.
  void drop_link(Page& page, std::size_t link);
  /// Replaces a root that has a single child by that child.
  void lower_root();

 private:
  [[nodiscard]] const Page* top() const { return pages_.is_stuck() ? nullptr : &pages_.root(); }
  [[nodiscard]] const Page* below(const Page& page, std::size_t link);
  /// Notes the missing pages below `page` that hold the records with indexes in [first, end).
  void probe(const Page& page, std::size_t first, std::size_t end, std::size_t most = SIZE_MAX);
  [[nodiscard]] std::optional<RegisterEntry> expired(const Page& page, std::uint64_t now_ms,
                                                     const SortKeyRange& keys, bool descends);
  std::vector<RegisterEntry> remove_expired(Page& page, BytesView sort_key, std::uint64_t now_ms);
  void put(Page& page, std::span<const RegisterEntry> entries);
  /// The sort key at one end of a range to remove. nullopt means that the range reaches the edge of
  /// the page.
  using Bound = std::optional<BytesView>;
  void remove(Page& page, Bound from, Bound to);
  [[nodiscard]] bool must_split(const Page& page) const;

  Pages& pages_;
  std::size_t page_bytes_;
  // The leaf page found by the last at(), and the index of its first record. Cached to speed up
  // sequential access.
  const Page* last_leaf_ = nullptr;
  std::size_t last_leaf_index_ = 0;
  std::size_t walked_ = 0;  // how often at() was called
};

}  // namespace coterie::registers
