#include "node/registers/flush.h"

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/planted.h"
#include "redis_formats/element_keys.h"
#include "redis_formats/records.h"

namespace coterie::registers {
namespace {

/// A page uses up at least this much of a sweep's budget, so that one fetch brings a round's pages.
constexpr std::size_t least_page_bytes = limits::register_round_bytes / limits::register_step;
/// A dropped link uses up this much, so that a round drops no more pages than it erases.
constexpr std::size_t dropped_link_bytes = least_page_bytes / 8;
/// A flush reads all heads of a register with at most so many records, to see which elements exist.
constexpr std::uint64_t small_register_records = 2000;
/// In a larger register, it passes at most so many ids of plain records at each end of the
/// elements.
constexpr std::size_t most_plain_ids = 8;

bool is_redis_head(const RegisterEntry& entry) {
  return redis::head_in(entry.sort_key, entry.value).has_value();
}

/// The sort keys from `from` up to but not including `to`. Without `to`, the range has no end.
struct Range {
  BytesView from = {};
  std::optional<BytesView> to = {};

  [[nodiscard]] bool has(BytesView key) const { return key >= from && (!to || key < *to); }
  [[nodiscard]] bool meets(const Range& other) const { return has(other.from) || other.has(from); }
  [[nodiscard]] bool covers(const Range& other) const {
    return other.from >= from && other.to && other.to <= to;
  }
};

constexpr std::array<char, 2> head_bounds = {redis::key_mark, redis::key_mark + 1};
constexpr Range heads{BytesView(head_bounds.data(), 1), BytesView(&head_bounds[1], 1)};
// The second byte of an element's sort key is a length up to 8.
constexpr std::array<char, 4> element_bounds = {redis::element_mark, 0, redis::element_mark, 9};
constexpr Range elements{BytesView(element_bounds.data(), 2), BytesView(&element_bounds[2], 2)};

bool has_element_form(BytesView sort_key) {
  const auto element = redis::element_in(sort_key);
  return element && redis::may_be_element_key(element->key);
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

/// What the records with one collection's id are, judging by the first and the last of them.
enum class Holder : std::uint8_t { nobody, redis_key, plain_records };

/// `Tree` is PageTree or Draft.
template <class Tree>
Holder holder_of(Tree& tree, std::uint64_t object) {
  const std::size_t first = tree.position(redis::element_prefix(object));
  const std::size_t end = tree.position(redis::element_prefix(object + 1));
  if (first >= end) return Holder::nobody;
  return has_element_form(tree.at(first).sort_key) || has_element_form(tree.at(end - 1).sort_key)
             ? Holder::redis_key
             : Holder::plain_records;
}

/// Returns the id of the record at `index`, if only plain records have that id.
template <class Tree>
std::optional<std::uint64_t> plain_id_at(Tree& tree, std::size_t index) {
  const BytesView sort_key = tree.at(index).sort_key;
  const auto element = redis::element_in(sort_key);
  if (!element || has_element_form(sort_key)) return std::nullopt;
  if (holder_of(tree, element->object) != Holder::plain_records) return std::nullopt;
  return element->object;
}

/// The ranges of sort keys that a flush removes as elements. They do not overlap.
class ElementRanges {
 public:
  /// Returns one range with all elements, for a register with too many heads to read. It leaves out
  /// the plain records at both ends.
  template <class Tree>
  static ElementRanges without_heads(Tree& tree) {
    Bytes from(elements.from);
    Bytes to(*elements.to);
    for (std::size_t i = 0; i < most_plain_ids; ++i) {
      const std::size_t first = tree.position(from);
      const std::size_t end = tree.position(to);
      if (first >= end) break;
      const auto low = plain_id_at(tree, first);
      const auto high = plain_id_at(tree, end - 1);
      if (!low && !high) break;
      if (low) from = std::max(from, redis::element_prefix(*low + 1));
      if (high) to = std::min(to, redis::element_prefix(*high));
    }
    ElementRanges out;
    if (from < to) out.ends_.emplace(std::move(from), std::move(to));
    return out;
  }
  static ElementRanges all() {
    ElementRanges out;
    out.ends_.emplace(elements.from, *elements.to);
    return out;
  }

  /// Adds the elements of this record, if it is a head that has some.
  void add_owned(const RegisterEntry& entry) {
    const auto head = redis::head_in(entry.sort_key, entry.value);
    if (!head || head->text) return;
    ends_.emplace(redis::element_prefix(head->object), redis::element_prefix(head->object + 1));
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

  std::map<Bytes, Bytes, std::less<>> ends_;  // the end of each range, by its beginning
};

/// The Redis keys of a draft, as remove_redis_keys() finds them.
struct FoundKeys {
  ElementRanges ranges;
  std::vector<std::pair<Bytes, Bytes>> heads;
  std::size_t records = 0;
};

FoundKeys find_redis_keys(Draft& draft) {
  FoundKeys out;
  if (is_small_register(draft.pages().root())) {
    draft.want(0, draft.size(), 0);
    for (std::size_t i = 0; i < draft.size() && !draft.is_stuck(); ++i) {
      const RegisterEntry entry = draft.at(i);
      if (!is_redis_head(entry)) continue;
      out.ranges.add_owned(entry);
      out.heads.emplace_back(entry.sort_key, Bytes(entry.sort_key) + '\0');
    }
    out.records = out.heads.size();
  } else {
    out.ranges = ElementRanges::without_heads(draft);
    out.heads.emplace_back(heads.from, *heads.to);
    out.records = draft.position(*heads.to) - draft.position(heads.from);
  }
  out.records += out.ranges.count_in(draft);
  return out;
}

/// Removes heads and elements from a tree. It reads a page only if its link leaves open what the
/// page holds. Each leaf that it reads for heads gets counts, so the next sweep passes that leaf.
class Sweep {
 public:
  Sweep(PageTree& tree, Pages& pages, std::size_t most_bytes)
      : tree_(tree),
        pages_(pages),
        most_bytes_(most_bytes),
        spent_bytes_(pages.held_bytes()),
        reads_heads_(is_small_register(pages.root())) {}

  Swept run() {
    pages_.allow_counts();
    const Page& root = pages_.root();
    for (const PageLink& link : root.links) {
      has_heads_ = has_heads_ || link.counts.redis_keys != 0;
      may_have_elements_ = may_have_elements_ || elements.has(link.from);
    }
    if (!reads_heads_ && (has_heads_ || std::ranges::any_of(root.links, is_partly_counted))) {
      ranges_ = ElementRanges::without_heads(tree_);
      if (pages_.forgive_lost_page()) ranges_ = ElementRanges::all();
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
    if (target_ == Target::heads ? !range.meets(heads) : !ranges_.meets(range))
      return Outcome::kept;
    if (target_ == Target::elements && ranges_.covers(range)) return Outcome::dropped;
    if (target_ == Target::heads) {
      if (link.counts.redis_keys == 0 && link.counts.records == link.records) return Outcome::kept;
      is_cut_ = is_cut_ || spent_bytes_ >= most_bytes_;
      if (is_cut_) return Outcome::kept;
      if (link.counts.redis_keys == link.records && !reads_heads_) return Outcome::dropped;
    }
    if (const Page* child = pages_.read(link.page, height)) {
      return sweep_page(link.page.number, *child, range) ? Outcome::changed : Outcome::kept;
    }
    if (!pages_.forgive_lost_page()) {
      spent_bytes_ += least_page_bytes;
      return Outcome::kept;
    }
    // Nothing says which elements the heads of a lost page had.
    if (target_ == Target::heads && std::exchange(reads_heads_, false))
      ranges_ = ElementRanges::all();
    // Users flush to get rid of such damage. Without a sign of Redis keys, it is not theirs.
    if (has_heads_ || may_have_elements_) return Outcome::dropped;
    has_spared_lost_page_ = true;
    return Outcome::kept;
  }

  bool sweep_leaf(std::uint64_t number, const Page& leaf) {
    const auto is_target = [this](const RegisterEntry& entry) {
      return target_ == Target::heads ? is_redis_head(entry) : ranges_.has(entry.sort_key);
    };
    if (target_ == Target::heads && reads_heads_) {
      for (const RegisterEntry& entry : leaf.entries) ranges_.add_owned(entry);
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
  std::size_t most_bytes_;
  std::size_t spent_bytes_;
  bool reads_heads_;  // true if ranges_ comes from the heads that this sweep removes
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

Swept remove_redis_keys(PageTree& tree, Pages& pages, std::size_t most_bytes) {
  return Sweep(tree, pages, most_bytes).run();
}

void remove_redis_keys(Draft& draft) {
  const FoundKeys found = find_redis_keys(draft);
  if (draft.pages().forgive_lost_page() || found.records == draft.size()) return draft.clear();
  found.ranges.remove_from(draft);
  for (const auto& [from, to] : found.heads) draft.remove_range(from, to);
}

bool is_redis_record(BytesView sort_key, BytesView value) {
  return has_element_form(sort_key) || redis::head_in(sort_key, value).has_value();
}

bool lies_in_redis_key(Draft& draft, BytesView sort_key) {
  const auto element = redis::element_in(sort_key);
  // Imports write elements as plain records.
  if (!element || redis::may_be_element_key(element->key)) return false;
  const Page& root = draft.pages().root();
  const auto leads_to_heads = [](const PageLink& link) { return link.counts.redis_keys != 0; };
  return (std::ranges::any_of(root.entries, is_redis_head) ||
          std::ranges::any_of(root.links, leads_to_heads)) &&
         holder_of(draft, element->object) == Holder::redis_key;
}

void hide_flushed_keys(Register& contents, std::uint64_t flushes) {
  if (contents.flushes >= flushes) return;
  ElementRanges ranges;
  for (const RegisterEntry& entry : contents.entries) ranges.add_owned(entry);
  std::erase_if(contents.entries, [&ranges](const RegisterEntry& entry) {
    return is_redis_head(entry) || ranges.has(entry.sort_key);
  });
}

}  // namespace coterie::registers
