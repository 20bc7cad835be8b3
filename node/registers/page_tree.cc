#include "node/registers/page_tree.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/limits.h"

namespace coterie::registers {
namespace {

template <class Item>
auto nth(std::vector<Item>& items, std::size_t index) {
  return items.begin() + static_cast<std::ptrdiff_t>(index);
}

/// Returns the index of the child page in which a record with this sort key belongs.
std::size_t link_for(const Page& page, BytesView sort_key) {
  const auto second = page.links.begin() + 1;
  return static_cast<std::size_t>(
      std::ranges::upper_bound(second, page.links.end(), sort_key, {}, &PageLink::from) - second);
}

std::size_t entries_before(const Page& page, BytesView sort_key) {
  const auto at = std::ranges::lower_bound(page.entries, sort_key, {}, &RegisterEntry::sort_key);
  return static_cast<std::size_t>(at - page.entries.begin());
}

std::optional<RegisterEntry> entry_in(const Page& leaf, BytesView sort_key) {
  const std::size_t index = entries_before(leaf, sort_key);
  const bool is_there = index < leaf.entries.size() && leaf.entries[index].sort_key == sort_key;
  return is_there ? std::optional(leaf.entries[index]) : std::nullopt;
}

std::uint8_t height_below(const Page& page) {
  return static_cast<std::uint8_t>(page.height - 1);
}

/// Splits `items` after about `bytes` bytes, keeps the first part and returns the second. Each part
/// gets at least `least` items.
template <class Item>
std::vector<Item> cut_off(std::vector<Item>& items, std::size_t bytes, std::size_t least) {
  std::size_t kept = 0;
  for (std::size_t sum = 0; sum < bytes; ++kept) sum += bytes_of(items[kept]);
  kept = std::clamp(kept, least, items.size() - least);
  std::vector<Item> rest(nth(items, kept), items.end());
  items.resize(kept);
  if (items.capacity() > 4 * kept) items.shrink_to_fit();
  return rest;
}

/// Returns the shortest prefix of `high` that is greater than `low`.
BytesView separator(BytesView low, BytesView high) {
  const auto common = std::ranges::mismatch(low, high).in2 - high.begin();
  return high.substr(0, static_cast<std::size_t>(common) + 1);
}

}  // namespace

std::size_t PageTree::size() const {
  return pages_.is_stuck() ? 0 : records_in(pages_.root());
}

const Page* PageTree::below(const Page& page, std::size_t link) {
  return pages_.is_stuck() ? nullptr : pages_.read(page.links[link].page, height_below(page));
}

std::optional<RegisterEntry> PageTree::find(BytesView sort_key) {
  const Page* page = top();
  while (page != nullptr && page->height > 0) page = below(*page, link_for(*page, sort_key));
  return page == nullptr ? std::nullopt : entry_in(*page, sort_key);
}

RegisterEntry PageTree::at(std::size_t index) {
  const Page* page = top();
  if (page == nullptr) return {};
  ++walked_;
  if (last_leaf_ != nullptr && index - last_leaf_index_ < last_leaf_->entries.size()) {
    return last_leaf_->entries[index - last_leaf_index_];
  }
  std::size_t rest = index;
  while (page->height > 0) {
    std::size_t link = 0;
    while (link + 1 < page->links.size() && rest >= page->links[link].records) {
      rest -= page->links[link++].records;
    }
    const Page* next = below(*page, link);
    if (next == nullptr) {
      // The child page has not been loaded. The caller will probably need its neighbors too, so ask
      // for them in the same round trip. The longer it has walked, the further it is likely to go.
      const std::size_t reach = std::max(limits::register_step, 2 * walked_);
      probe(pages_.root(), index - std::min(index, reach), index + reach);
      return {};
    }
    page = next;
  }
  if (rest >= page->entries.size()) return {};
  last_leaf_ = page;
  last_leaf_index_ = index - rest;
  return page->entries[rest];
}

void PageTree::probe(const Page& page, std::size_t first, std::size_t end, std::size_t most) {
  std::size_t before = 0;
  for (const PageLink& link : page.links) {
    if (before >= end || pages_.error() || pages_.missing().size() >= most) return;
    const bool is_wanted = before + link.records > first;
    if (const Page* child = is_wanted ? pages_.read(link.page, height_below(page)) : nullptr) {
      probe(*child, first - std::min(first, before), end - before, most);
    }
    before += link.records;
  }
}

std::optional<RegisterEntry> PageTree::probe(BytesView sort_key) {
  const Page* page = &pages_.root();
  while (page != nullptr && !page->links.empty() && !pages_.error()) {
    page = pages_.read(page->links[link_for(*page, sort_key)].page, height_below(*page));
  }
  return page == nullptr ? std::nullopt : entry_in(*page, sort_key);
}

std::size_t PageTree::position(BytesView sort_key) {
  std::size_t before = 0;
  const Page* page = top();
  while (page != nullptr && page->height > 0) {
    const std::size_t link = link_for(*page, sort_key);
    for (std::size_t i = 0; i < link; ++i) before += page->links[i].records;
    page = below(*page, link);
  }
  return page == nullptr ? 0 : before + entries_before(*page, sort_key);
}

std::optional<RegisterEntry> PageTree::expired(std::uint64_t now_ms) {
  const auto has_expired = [now_ms](const auto& item) { return is_due(item, now_ms); };
  const Page* page = top();
  while (page != nullptr && page->height > 0) {
    const auto link = std::ranges::find_if(page->links, has_expired);
    if (link == page->links.end()) return std::nullopt;
    page = below(*page, static_cast<std::size_t>(link - page->links.begin()));
  }
  if (page == nullptr) return std::nullopt;
  const auto entry = std::ranges::find_if(page->entries, has_expired);
  return entry == page->entries.end() ? std::nullopt : std::optional(*entry);
}

std::optional<RegisterEntry> PageTree::expired(std::uint64_t now_ms, const SortKeyRange& keys,
                                               bool descends) {
  return pages_.is_stuck() ? std::nullopt : expired(pages_.root(), now_ms, keys, descends);
}

std::optional<RegisterEntry> PageTree::expired(const Page& page, std::uint64_t now_ms,
                                               const SortKeyRange& keys, bool descends) {
  for (std::size_t i = 0; i < page.entries.size(); ++i) {
    const RegisterEntry& entry = page.entries[descends ? page.entries.size() - 1 - i : i];
    if (is_due(entry, now_ms) && keys.has(entry.sort_key)) return entry;
  }
  if (page.links.empty()) return std::nullopt;
  const std::size_t first = link_for(page, keys.from);
  const std::size_t last = keys.to ? link_for(page, *keys.to) : page.links.size() - 1;
  for (std::size_t i = 0; first + i <= last && !pages_.error(); ++i) {
    const PageLink& link = page.links[descends ? last - i : first + i];
    if (!is_due(link, now_ms)) continue;
    // After a missing page, the loop goes on, so that one fetch brings its neighbors too.
    const Page* child = pages_.read(link.page, height_below(page));
    if (child == nullptr || pages_.is_stuck()) continue;
    if (const auto entry = expired(*child, now_ms, keys, descends)) return entry;
  }
  return std::nullopt;
}

std::vector<RegisterEntry> PageTree::remove_expired(BytesView sort_key, std::uint64_t now_ms) {
  if (pages_.is_stuck()) return {};
  last_leaf_ = nullptr;
  auto removed = remove_expired(pages_.change(0), sort_key, now_ms);
  lower_root();
  return removed;
}

std::vector<RegisterEntry> PageTree::remove_expired(Page& page, BytesView sort_key,
                                                    std::uint64_t now_ms) {
  std::vector<RegisterEntry> removed;
  if (page.height == 0) {
    const auto has_expired = [now_ms](const RegisterEntry& each) { return is_due(each, now_ms); };
    std::ranges::copy_if(page.entries, std::back_inserter(removed), has_expired);
    std::erase_if(page.entries, has_expired);
  } else if (const std::size_t link = link_for(page, sort_key); below(page, link) != nullptr) {
    removed = remove_expired(pages_.change(page.links[link].page.number), sort_key, now_ms);
    mend_link(page, link);
  }
  return removed;
}

void PageTree::put(std::span<const RegisterEntry> entries) {
  if (pages_.is_stuck()) return;
  last_leaf_ = nullptr;
  Page& root = pages_.change(0);
  put(root, entries);
  while (must_split(root)) {
    Page higher{.height = static_cast<std::uint8_t>(root.height + 1)};
    const PageName lower = pages_.add(std::exchange(root, std::move(higher)));
    root.links.push_back({.page = lower});
    mend_link(root, 0);
  }
}

void PageTree::put(Page& page, std::span<const RegisterEntry> entries) {
  while (page.height > 0 && !entries.empty()) {
    const std::size_t link = link_for(page, entries.back().sort_key);
    if (below(page, link) == nullptr) return;
    const auto first = link == 0 ? entries.begin()
                                 : std::ranges::lower_bound(entries, page.links[link].from, {},
                                                            &RegisterEntry::sort_key);
    put(pages_.change(page.links[link].page.number), {first, entries.end()});
    mend_link(page, link);
    entries = {entries.begin(), first};
  }
  for (const RegisterEntry& entry : entries) {
    const auto place = nth(page.entries, entries_before(page, entry.sort_key));
    if (place != page.entries.end() && place->sort_key == entry.sort_key) {
      *place = entry;
    } else {
      page.entries.insert(place, entry);
    }
  }
}

void PageTree::remove(BytesView from, BytesView to) {
  if (pages_.is_stuck() || from >= to) return;
  last_leaf_ = nullptr;
  remove(pages_.change(0), from, to);
  lower_root();
}

void PageTree::remove(const SortKeyRange& keys) {
  if (pages_.is_stuck() || (keys.to && keys.from >= *keys.to)) return;
  last_leaf_ = nullptr;
  remove(pages_.change(0), keys.from.empty() ? Bound() : Bound(keys.from), keys.to);
  lower_root();
}

void PageTree::lower_root() {
  Page& root = pages_.change(0);
  while (root.links.size() == 1) {
    const Page* only = below(root, 0);
    if (only == nullptr) return;
    const std::uint64_t number = root.links[0].page.number;
    root = *only;
    pages_.erase(number);
  }
  if (root.links.empty()) root.height = 0;
}

void PageTree::remove(Page& page, Bound from, Bound to) {
  if (page.height == 0) {
    page.entries.erase(nth(page.entries, from ? entries_before(page, *from) : 0),
                       nth(page.entries, to ? entries_before(page, *to) : page.entries.size()));
    return;
  }
  const auto remove_below = [&](std::size_t link, Bound low, Bound high) {
    if (below(page, link) == nullptr) return;
    remove(pages_.change(page.links[link].page.number), low, high);
    mend_link(page, link);
  };
  // The child pages from `first` up to but not including `end` lie wholly within the range.
  const std::size_t first = from ? link_for(page, *from) + 1 : 0;
  const std::size_t end = to ? link_for(page, *to) : page.links.size();
  if (first > end) return remove_below(end, from, to);
  if (to) remove_below(end, {}, to);
  for (std::size_t link = first; link < end; ++link) {
    pages_.drop({.page = page.links[link].page, .height = height_below(page)});
  }
  page.links.erase(nth(page.links, first), nth(page.links, end));
  if (from) remove_below(first - 1, from, {});
}

void PageTree::clear() {
  last_leaf_ = nullptr;
  Page& root = pages_.change(0);
  if (root.height > 0) pages_.skip_numbers();
  remove(root, {}, {});
  root.height = 0;
}

void PageTree::undo() {
  last_leaf_ = nullptr;
  pages_.undo();
}

void PageTree::drop_link(Page& page, std::size_t link) {
  pages_.drop({.page = page.links[link].page, .height = height_below(page)});
  page.links.erase(nth(page.links, link));
}

void PageTree::mend_link(Page& page, std::size_t link) {
  const std::uint64_t number = page.links[link].page.number;
  Page& child = pages_.change(number);
  if (child.entries.empty() && child.links.empty()) {
    pages_.erase(number);
    page.links.erase(nth(page.links, link));
    return;
  }
  while (must_split(child)) {
    Page right{.height = child.height};
    BytesView from;
    if (child.height == 0) {
      right.entries = cut_off(child.entries, bytes_of(child) / 2, 1);
      from = separator(child.entries.back().sort_key, right.entries.front().sort_key);
    } else {
      right.links = cut_off(child.links, bytes_of(child) / 2, 2);
      from = std::exchange(right.links.front().from, {});
    }
    page.links.insert(nth(page.links, link + 1),
                      {.from = from, .page = pages_.add(std::move(right))});
    mend_link(page, link + 1);
  }
  page.links[link].page.version = pages_.version();
  page.links[link].records = records_in(child);
  page.links[link].expires_ms = first_expiry_ms(child);
}

bool PageTree::must_split(const Page& page) const {
  return (page.entries.size() >= 2 || page.links.size() >= 4) && bytes_of(page) > page_bytes_;
}

}  // namespace coterie::registers
