#include "node/registers/flush.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/planted.h"
#include "redis_formats/records.h"

namespace coterie::registers {
namespace {

/// A search for heads reads at most this many pages.
constexpr std::size_t searched_pages = 512;
/// It also stops when it has read this many bytes.
constexpr std::size_t searched_bytes = 4U << 20;

bool is_redis_head(const RegisterEntry& entry) {
  return redis::head_in(entry.sort_key, entry.value).has_value();
}

Bytes heads_begin() {
  return {redis::key_mark};
}
Bytes heads_end() {
  return {redis::key_mark + 1};
}

/// Returns the bounds of the sort keys of all elements. Their second byte is a length up to 8.
Bytes elements_begin() {
  return {redis::element_mark, '\0'};
}
Bytes elements_end() {
  return {redis::element_mark, '\x09'};
}

/// Finds the ranges of sort keys that hold nothing but heads. It reads a page only if the counts in
/// its link leave that open.
class HeadSearch {
 public:
  struct Range {
    Bytes from;
    Bytes to;
  };

  explicit HeadSearch(Pages& pages) : pages_(pages) {
    search(pages.root(), heads_begin(), heads_end());
  }
  [[nodiscard]] const std::vector<Range>& ranges() const { return ranges_; }
  /// Returns true if some pages were left out because of the limits.
  [[nodiscard]] bool is_cut() const { return is_cut_; }
  [[nodiscard]] bool has_lost_page() const { return has_lost_page_; }

 private:
  void search(const Page& page, BytesView from, BytesView to) {
    for (const RegisterEntry& entry : page.entries) {
      is_redis_head(entry) ? add(entry.sort_key, Bytes(entry.sort_key) + '\0') : end_range();
    }
    for (std::size_t i = 0; i < page.links.size(); ++i) {
      const PageLink& link = page.links[i];
      const BytesView low = i == 0 ? from : std::max(from, link.from);
      const BytesView high = i + 1 == page.links.size() ? to : std::min(to, page.links[i + 1].from);
      // The counts of a page that this draft has changed are not up to date yet.
      const bool is_counted =
          link.counts.records == link.records && link.page.version != pages_.version();
      if (low >= high || (is_counted && link.counts.redis_keys == 0)) {
        end_range();
      } else if (is_counted && link.counts.redis_keys == link.records) {
        add(low, high);
      } else if (read_pages_ >= searched_pages || read_bytes_ >= searched_bytes) {
        is_cut_ = true;
      } else if (const Page* child = read(link, page)) {
        search(*child, low, high);
      }
    }
  }
  const Page* read(const PageLink& link, const Page& parent) {
    const Page* child = pages_.read(link.page, static_cast<std::uint8_t>(parent.height - 1));
    ++read_pages_;
    if (child != nullptr) read_bytes_ += bytes_of(*child);
    if (pages_.error()) {
      has_lost_page_ = true;
      pages_.undo();  // the other pages may still show heads
    }
    return child;
  }
  void add(BytesView from, BytesView to) {
    if (!std::exchange(is_in_range_, true)) ranges_.push_back({.from = Bytes(from)});
    ranges_.back().to = to;
  }
  void end_range() { is_in_range_ = false; }

  Pages& pages_;
  std::vector<Range> ranges_;
  std::size_t read_pages_ = 0;
  std::size_t read_bytes_ = 0;
  bool has_lost_page_ = false;
  bool is_in_range_ = false;
  bool is_cut_ = false;
};

/// Removes these ranges and all elements. Returns false, and changes nothing, if that is too large
/// a change or needs a lost page.
bool remove_with_elements(Draft& draft, std::span<const HeadSearch::Range> ranges) {
  for (const auto& [from, to] : ranges) draft.remove_range(from, to);
  draft.remove_range(elements_begin(), elements_end());
  const bool fits =
      !draft.pages().error() &&
      (ranges.size() == 1 || draft.pages().change_bytes() <= limits::register_change_bytes);
  if (!fits) draft.undo();
  return fits;
}

/// Returns true if the root alone proves that its register holds Redis keys.
bool shows_redis_keys(const Page& root) {
  return std::ranges::any_of(root.links, [](const PageLink& link) {
    return link.counts.redis_keys != 0 ||
           (link.from >= elements_begin() && link.from < elements_end());
  });
}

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

void remove_redis_keys(Draft& draft) {
  const HeadSearch search(draft.pages());
  const bool has_heads = !search.ranges().empty();
  if (search.has_lost_page()) {
    // No owner has the page. Users flush to get rid of such damage, so the flush must succeed.
    if (has_heads || shows_redis_keys(draft.pages().root())) draft.clear();
    return;
  }
  if (!has_heads || (!search.is_cut() && remove_with_elements(draft, search.ranges()))) return;
  const HeadSearch::Range all{heads_begin(), heads_end()};
  if (!remove_with_elements(draft, {&all, 1})) draft.clear();
}

void hide_flushed_keys(Register& contents, std::uint64_t flushes) {
  if (contents.flushes >= flushes || std::erase_if(contents.entries, is_redis_head) == 0) return;
  std::erase_if(contents.entries,
                [from = elements_begin(), to = elements_end()](const RegisterEntry& entry) {
                  return entry.sort_key >= from && entry.sort_key < to;
                });
}

}  // namespace coterie::registers
