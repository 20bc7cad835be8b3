#include "node/registers/flush.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/planted.h"

namespace coterie::registers {
namespace {

/// A page uses up at least this much of a sweep's budget, so that one fetch brings a round's pages.
constexpr std::size_t least_page_bytes = limits::register_round_bytes / limits::register_step;
/// A dropped link uses up this much, so that a round drops no more pages than it erases.
constexpr std::size_t dropped_link_bytes = least_page_bytes / 8;
/// A flush reads all heads to find their elements if the register has at most this many records.
constexpr std::uint64_t small_register_records = 2000;
/// A flush also reads all heads of a larger register if there are at most this many heads.
constexpr std::uint64_t few_heads = 100;
/// span_of_collections() skips this many ids one by one at each end, then uses a binary search.
constexpr std::size_t most_plain_ids = 8;

using Range = SortKeyRange;

bool is_head(const RecordRoles& roles, const RegisterEntry& entry) {
  return roles.role_of(entry.sort_key, entry.value) == RecordRole::head;
}

bool is_partly_counted(const PageLink& link) {
  return link.counts.records < link.records;
}

bool is_small_register(const Page& root) {
  RecordCounts counts;
  std::uint64_t records = 0;
  for (const PageLink& link : root.links) {
    counts += link.counts;
    records += link.records;
  }
  return counts.records == records && records <= small_register_records &&
         counts.bytes <= limits::register_round_bytes;
}

/// Returns the total size of the leaves below `page` that hold heads, without reading any leaf.
std::uint64_t head_leaf_bytes(Pages& pages, const Page& page) {
  std::uint64_t bytes = 0;
  for (const PageLink& link : page.links) {
    if (link.counts.heads == 0) continue;
    if (page.height == 1 || link.counts.heads == link.records) {
      bytes += link.counts.bytes;
    } else if (const Page* child =
                   pages.read(link.page, static_cast<std::uint8_t>(page.height - 1))) {
      bytes += head_leaf_bytes(pages, *child);
    }
  }
  return bytes;
}

/// Returns true if one round can read all heads. The heads say exactly which records are elements.
bool can_read_heads(Pages& pages) {
  const Page& root = pages.root();
  if (is_small_register(root)) return true;
  std::uint64_t count = 0;
  for (const PageLink& link : root.links) count += link.counts.heads;
  if (count > few_heads || std::ranges::any_of(root.links, is_partly_counted)) return false;
  const std::uint64_t bytes = head_leaf_bytes(pages, root);
  return !pages.forgive_lost_page() && bytes <= limits::register_round_bytes;
}

/// The positions [first, end) of the records whose sort keys have the same collection id.
struct IdRecords {
  std::size_t first = 0;
  std::size_t end = 0;
  bool are_plain = false;  ///< true if neither the first nor the last looks like an element
};

/// Finds the records with the same id as record `index`. Finds none if that looks like an element.
template <class Tree>
IdRecords id_records_at(const RecordRoles& roles, Tree& tree, std::size_t index) {
  const BytesView sort_key = tree.at(index).sort_key;
  // The sort key is empty if its page is missing.
  if (!roles.elements.has(sort_key) || roles.has_element_form(sort_key)) return {};
  const std::uint64_t id = roles.id_at(sort_key);
  const std::size_t first = tree.position(roles.element_prefix(id));
  const std::size_t end = tree.position(roles.element_prefix(id + 1));
  return {.first = first,
          .end = end,
          .are_plain = first < end && !roles.has_element_form(tree.at(first).sort_key) &&
                       !roles.has_element_form(tree.at(end - 1).sort_key)};
}

/// Returns the range of sort keys from the first collection to the last, or nullopt if it finds
/// none. Plain records before and after them are left out. `Tree` is PageTree or Draft.
template <class Tree>
std::optional<std::pair<Bytes, Bytes>> span_of_collections(const RecordRoles& roles, Tree& tree) {
  std::size_t first = tree.position(roles.elements.from);
  std::size_t end = tree.position(*roles.elements.to);
  for (std::size_t i = 0; i < most_plain_ids && first < end; ++i) {
    const IdRecords low = id_records_at(roles, tree, first);
    const IdRecords high = id_records_at(roles, tree, end - 1);
    if (!low.are_plain && !high.are_plain) break;
    if (low.are_plain) first = low.end;
    if (high.are_plain) end = high.first;
  }
  const auto is_plain = [&](std::size_t at) { return id_records_at(roles, tree, at).are_plain; };
  const auto bisect = [&](const auto& is_before) {
    const auto indexes = std::views::iota(first, end);
    return first + static_cast<std::size_t>(std::ranges::partition_point(indexes, is_before) -
                                            indexes.begin());
  };
  if (first < end && is_plain(first)) first = bisect(is_plain);
  if (first < end && is_plain(end - 1)) end = bisect(std::not_fn(is_plain));
  if (first >= end) return std::nullopt;
  const std::uint64_t lowest = roles.id_at(tree.at(first).sort_key);
  const std::uint64_t highest = roles.id_at(tree.at(end - 1).sort_key);
  return std::pair(roles.element_prefix(lowest), roles.element_prefix(highest + 1));
}

/// The ranges of sort keys that a flush removes as elements. They do not overlap.
class ElementRanges {
 public:
  /// Returns a single range from the first collection to the last. Use this if the register has too
  /// many heads to read.
  template <class Tree>
  static ElementRanges without_heads(const RecordRoles& roles, Tree& tree) {
    ElementRanges out;
    if (auto span = span_of_collections(roles, tree); span && span->first < span->second) {
      out.ends_.insert(*std::move(span));
    }
    return out;
  }
  static ElementRanges all(const RecordRoles& roles) {
    ElementRanges out;
    out.ends_.emplace(roles.elements.from, *roles.elements.to);
    return out;
  }

  /// If `entry` is the head of a key with elements, adds the range of these elements.
  void add_owned(const RecordRoles& roles, const RegisterEntry& entry) {
    const auto id = roles.owned_id(entry.sort_key, entry.value);
    if (id) ends_.emplace(roles.element_prefix(*id), roles.element_prefix(*id + 1));
  }
  [[nodiscard]] bool has(BytesView key) const { return last_from(key).has(key); }
  [[nodiscard]] bool covers(const Range& other) const {
    return last_from(other.from).covers(other);
  }
  [[nodiscard]] bool meets(const Range& other) const {
    const auto next = ends_.lower_bound(other.from);
    return has(other.from) || (next != ends_.end() && other.has(next->first));
  }
  void remove_from(Draft& draft) const {
    for (const auto& [from, to] : ends_) draft.remove_range(from, to);
  }
  [[nodiscard]] std::size_t count_in(Draft& draft) const {
    std::size_t count = 0;
    for (const auto& [from, to] : ends_) count += draft.position(to) - draft.position(from);
    return count;
  }

 private:
  /// Returns the last range that begins at or before `key`, or an empty one.
  [[nodiscard]] Range last_from(BytesView key) const {
    const auto next = ends_.upper_bound(key);
    if (next == ends_.begin()) return {.to = BytesView()};
    return {std::prev(next)->first, std::prev(next)->second};
  }

  std::map<Bytes, Bytes, std::less<>> ends_;  // maps the start of each range to its end
};

/// The ranges of elements and of heads in a draft, and the number of records in all these ranges.
struct FoundKeys {
  ElementRanges ranges;
  std::vector<std::pair<Bytes, Bytes>> heads;
  std::size_t records = 0;
};

/// Finds the ranges of sort keys that hold only heads. It reads the pages that may mix heads with
/// other records. With `reads_heads`, it reads all heads, and also finds their elements.
class HeadSearch {
 public:
  HeadSearch(Pages& pages, bool reads_heads) : pages_(pages), reads_heads_(reads_heads) {}

  FoundKeys run() && {
    visit(pages_.root(), {});
    note(*roles_.heads.to, false);
    return std::move(found_);
  }

 private:
  void visit(const Page& page, const Range& range) {
    for (const RegisterEntry& entry : page.entries) {
      note(entry.sort_key, is_head(roles_, entry));
      if (reads_heads_) found_.ranges.add_owned(roles_, entry);
    }
    for (std::size_t i = 0; i < page.links.size() && !pages_.error(); ++i) {
      const PageLink link = page.links[i];
      const Range below{i == 0 ? range.from : link.from,
                        i + 1 == page.links.size() ? range.to : page.links[i + 1].from};
      // Old pages have no counts, and may be too many to read. Judge them by their key range.
      const bool has_only_heads =
          is_partly_counted(link) ? roles_.heads.covers(below) : link.counts.heads == link.records;
      if (!below.meets(roles_.heads) || (!is_partly_counted(link) && link.counts.heads == 0)) {
        note(below.from, false);
      } else if (has_only_heads && !reads_heads_) {
        note(below.from, true);
      } else if (const Page* child =
                     pages_.read(link.page, static_cast<std::uint8_t>(page.height - 1))) {
        visit(*child, below);
      }
    }
  }

  /// Notes whether the keys from `key` on are heads. Call this with ascending keys.
  void note(BytesView key, bool are_heads) {
    if (are_heads == std::exchange(is_in_heads_, are_heads)) return;
    if (are_heads) {
      found_.heads.emplace_back(std::max(key, roles_.heads.from), Bytes());
    } else {
      found_.heads.back().second = std::min(key, *roles_.heads.to);
    }
  }

  Pages& pages_;
  const RecordRoles& roles_ = pages_.roles();
  bool reads_heads_;
  bool is_in_heads_ = false;
  FoundKeys found_;
};

FoundKeys find_keys(Draft& draft) {
  Pages& pages = draft.pages();
  pages.count_changes();
  if (is_small_register(pages.root())) draft.want(0, draft.size(), 0);
  const bool reads_heads = can_read_heads(pages);
  FoundKeys out = HeadSearch(pages, reads_heads).run();
  if (!reads_heads) out.ranges = ElementRanges::without_heads(draft.roles(), draft);
  out.records = out.ranges.count_in(draft);
  for (const auto& [from, to] : out.heads) out.records += draft.position(to) - draft.position(from);
  return out;
}

/// Removes heads and elements from a tree. It reads a page only if its link leaves open what the
/// page holds. Each leaf that it reads for heads gets counts, so the next sweep passes that leaf.
class Sweep {
 public:
  Sweep(PageTree& tree, Pages& pages, std::size_t most_bytes)
      : tree_(tree), pages_(pages), most_bytes_(most_bytes), spent_bytes_(pages.held_bytes()) {}

  Swept run() {
    pages_.allow_counts();
    reads_heads_ = can_read_heads(pages_);
    const Page& root = pages_.root();
    for (const PageLink& link : root.links) {
      has_heads_ = has_heads_ || link.counts.heads != 0;
      may_have_elements_ = may_have_elements_ || roles_.elements.has(link.from);
    }
    if (!reads_heads_ && (has_heads_ || std::ranges::any_of(root.links, is_partly_counted))) {
      ranges_ = ElementRanges::without_heads(roles_, tree_);
      if (pages_.forgive_lost_page()) ranges_ = ElementRanges::all(roles_);
    }
    sweep(Target::heads);
    if (has_heads_ && has_spared_lost_page_) sweep(Target::heads);
    // The elements go with the first heads, because the next sweep may find no head.
    if (has_heads_) sweep(Target::elements);
    if (!has_removed_ && !is_cut_) return Swept::nothing;
    // A change that was never committed may have left pages at some owners. Skip their numbers, so
    // that no new page gets one of them.
    if (root.height > 0) pages_.skip_numbers();
    tree_.lower_root();
    (void)pages_.forgive_lost_page();
    return is_cut_ ? Swept::part : Swept::all;
  }

 private:
  enum class Target : std::uint8_t { heads, elements };
  enum class Outcome : std::uint8_t { kept, changed, dropped };

  void sweep(Target target) {
    target_ = target;
    pages_.count_changes();
    (void)sweep_page(0, pages_.root(), {});
  }

  /// Returns true if the page has changed.
  bool sweep_page(std::uint64_t number, const Page& page, Range range) {
    if (page.height == 0) return sweep_leaf(number, page);
    bool has_changed = false;
    // Go backwards, so that a change moves no link that is yet to come.
    for (std::size_t i = page.links.size(); i-- > 0 && !pages_.error();) {
      const PageLink link = page.links[i];
      const auto height = static_cast<std::uint8_t>(page.height - 1);
      const Outcome outcome = sweep_link(link, height, {i == 0 ? range.from : link.from, range.to});
      range.to = link.from;
      if (outcome == Outcome::kept) continue;
      Page& changed = pages_.change(number);
      has_changed = true;
      if (outcome == Outcome::dropped) {
        has_removed_ = true;
        spent_bytes_ += dropped_link_bytes;
      }
      outcome == Outcome::dropped ? tree_.drop_link(changed, i) : tree_.mend_link(changed, i);
    }
    if (has_changed) spent_bytes_ += std::max(bytes_of(page), least_page_bytes);
    return has_changed;
  }

  Outcome sweep_link(const PageLink& link, std::uint8_t height, const Range& range) {
    if (target_ == Target::heads ? !range.meets(roles_.heads) : !ranges_.meets(range))
      return Outcome::kept;
    if (target_ == Target::elements && ranges_.covers(range)) return Outcome::dropped;
    if (target_ == Target::heads) {
      if (link.counts.heads == 0 && link.counts.records == link.records) return Outcome::kept;
      is_cut_ = is_cut_ || spent_bytes_ >= most_bytes_;
      if (is_cut_) return Outcome::kept;
      if (link.counts.heads == link.records && !reads_heads_) return Outcome::dropped;
    }
    if (const Page* child = pages_.read(link.page, height)) {
      return sweep_page(link.page.number, *child, range) ? Outcome::changed : Outcome::kept;
    }
    if (!pages_.forgive_lost_page()) {
      spent_bytes_ += least_page_bytes;
      return Outcome::kept;
    }
    // The heads on a lost page cannot be read, so any record in the range may be an element.
    if (target_ == Target::heads && std::exchange(reads_heads_, false))
      ranges_ = ElementRanges::all(roles_);
    // Users flush to remove such damage. Keep the page if it seems to hold no keys.
    if (has_heads_ || may_have_elements_) return Outcome::dropped;
    has_spared_lost_page_ = true;
    return Outcome::kept;
  }

  bool sweep_leaf(std::uint64_t number, const Page& leaf) {
    const auto is_target = [this](const RegisterEntry& entry) {
      return target_ == Target::heads ? is_head(roles_, entry) : ranges_.has(entry.sort_key);
    };
    if (target_ == Target::heads && reads_heads_) {
      for (const RegisterEntry& entry : leaf.entries) ranges_.add_owned(roles_, entry);
    }
    const bool has_target = std::ranges::any_of(leaf.entries, is_target);
    if (!has_target && (target_ == Target::elements || number == 0)) return false;
    has_heads_ = has_heads_ || has_target;
    has_removed_ = has_removed_ || has_target;
    spent_bytes_ += std::max(bytes_of(leaf), least_page_bytes);
    std::erase_if(pages_.change(number).entries, is_target);
    return true;
  }

  PageTree& tree_;
  Pages& pages_;
  const RecordRoles& roles_ = pages_.roles();
  std::size_t most_bytes_;
  std::size_t spent_bytes_;
  bool reads_heads_ = false;  // if true, each removed head adds its elements to ranges_
  ElementRanges ranges_;
  Target target_ = Target::heads;
  bool has_heads_ = false;
  bool may_have_elements_ = false;  // native records may have such sort keys, too
  bool has_removed_ = false;
  bool has_spared_lost_page_ = false;
  bool is_cut_ = false;
};

}  // namespace

// A node that has missed a flush may have proposed a call that began after that flush. The call's
// writes then vanish with the flushed keys, so its remembered answer must not be given. Nobody can
// tell it from a call that was chosen before the flush, except a coordinator that had the call when
// it confirmed the flush.
void catch_up_with_flushes(Draft& draft, std::span<Queued> calls) {
  const FlushState& flush = draft.flush_state();
  for (Queued& each : calls) {
    if (!each.came_under) each.came_under = flush.flushes;
  }
  const std::uint64_t stamp = draft.flush_stamp();
  if (stamp < flush.missed_by_any && !is_planted("answers outlast a flush")) {
    std::vector<RequestId> earlier;
    for (const Queued& each : calls) {
      const bool has_confirmed = flush.missed_here <= stamp || is_planted("missed flush trusted");
      if (has_confirmed && each.came_under <= stamp) earlier.push_back(each.call.id);
    }
    draft.outcomes().doubt_all_but(earlier);
  }
  draft.apply_flush();
}

Swept remove_keys(PageTree& tree, Pages& pages, std::size_t most_bytes) {
  return Sweep(tree, pages, most_bytes).run();
}

void remove_keys(Draft& draft) {
  const FoundKeys found = find_keys(draft);
  if (draft.pages().forgive_lost_page() || found.records == draft.size()) return draft.clear();
  found.ranges.remove_from(draft);
  for (const auto& [from, to] : found.heads) draft.remove_range(from, to);
}

bool lies_among_elements(Draft& draft, BytesView sort_key) {
  const RecordRoles& roles = draft.roles();
  // Imports write elements with ordinary puts, so these must be allowed.
  if (!roles.elements.has(sort_key) || roles.has_element_form(sort_key)) return false;
  const Page& root = draft.pages().root();
  const auto leads_to_heads = [](const PageLink& link) { return link.counts.heads != 0; };
  if (std::ranges::none_of(root.entries, std::bind_front(is_head, std::cref(roles))) &&
      std::ranges::none_of(root.links, leads_to_heads)) {
    return false;
  }
  // A record after the last collection is unsafe, too: the next collection would come after it.
  const auto span = span_of_collections(roles, draft);
  return span && sort_key >= span->first;
}

void hide_flushed_keys(const RecordRoles& roles, Register& contents, std::uint64_t flushes) {
  if (contents.flushes >= flushes) return;
  ElementRanges ranges;
  for (const RegisterEntry& entry : contents.entries) ranges.add_owned(roles, entry);
  std::erase_if(contents.entries, [&](const RegisterEntry& entry) {
    return is_head(roles, entry) || ranges.has(entry.sort_key);
  });
}

}  // namespace coterie::registers
