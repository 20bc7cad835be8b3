#include "node/registers/flush.h"

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "base/limits.h"
#include "base/planted.h"
#include "redis_formats/records.h"

namespace coterie::registers {
namespace {

/// A page uses up at least this much of a sweep's budget, so that one fetch brings a round's pages.
constexpr std::size_t least_page_bytes = limits::register_round_bytes / limits::register_step;
/// A dropped link uses up this much, so that a round drops no more pages than it erases.
constexpr std::size_t dropped_link_bytes = least_page_bytes / 8;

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

bool is_element(const RegisterEntry& entry) {
  return elements.has(entry.sort_key);
}

/// Removes heads and elements from a tree. It reads a page only if its link leaves open what the
/// page holds. Each leaf that it reads for heads gets counts, so the next sweep passes that leaf.
class Sweep {
 public:
  Sweep(PageTree& tree, Pages& pages, std::size_t most_bytes)
      : tree_(tree), pages_(pages), most_bytes_(most_bytes), spent_bytes_(pages.held_bytes()) {}

  Swept run() {
    pages_.allow_counts();
    const Page& root = pages_.root();
    for (const PageLink& link : root.links) {
      has_heads_ = has_heads_ || link.counts.redis_keys != 0;
      may_have_elements_ = may_have_elements_ || elements.has(link.from);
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
    if (!range.meets(target_ == Target::heads ? heads : elements)) return Outcome::kept;
    if (target_ == Target::elements && elements.covers(range)) return Outcome::dropped;
    if (target_ == Target::heads) {
      if (link.counts.redis_keys == 0 && link.counts.records == link.records) return Outcome::kept;
      is_cut_ = is_cut_ || spent_bytes_ >= most_bytes_;
      if (is_cut_) return Outcome::kept;
      if (link.counts.redis_keys == link.records) return Outcome::dropped;
    }
    if (const Page* child = pages_.read(link.page, height)) {
      return sweep_page(link.page.number, *child, range) ? Outcome::changed : Outcome::kept;
    }
    if (!pages_.forgive_lost_page()) {
      spent_bytes_ += least_page_bytes;
      return Outcome::kept;
    }
    // Users flush to get rid of such damage. Without a sign of Redis keys, it is not theirs.
    if (has_heads_ || may_have_elements_) return Outcome::dropped;
    has_spared_lost_page_ = true;
    return Outcome::kept;
  }

  bool sweep_leaf(std::uint64_t number, const Page& leaf) {
    const auto is_target = target_ == Target::heads ? is_redis_head : is_element;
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

void hide_flushed_keys(Register& contents, std::uint64_t flushes) {
  if (contents.flushes >= flushes || std::erase_if(contents.entries, is_redis_head) == 0) return;
  std::erase_if(contents.entries, is_element);
}

}  // namespace coterie::registers
