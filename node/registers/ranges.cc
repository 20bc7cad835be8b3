#include "node/registers/ranges.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/wire/batch.h"

namespace coterie::registers {
namespace {

/// One call's walk through a range, in the direction that the client has asked for.
class RangeWalk {
 public:
  RangeWalk(Draft& draft, const wire::RangeRead& range)
      : draft_(draft),
        range_(range),
        keys_{.from = range.from, .to = range.to.empty() ? std::nullopt : std::optional(range.to)},
        first_write_(draft.writes()) {}

  wire::RangeReply read() {
    wire::RangeReply reply;
    std::size_t bytes = 0;
    const std::size_t asked = range_.records;
    const std::size_t most =
        asked == 0 ? limits::scan_page_records : std::min(asked, limits::scan_page_records);
    // A descending walk ends when the unsigned index wraps around below 0.
    for (std::size_t index = start_of(keys_); index < draft_.size();) {
      const RegisterEntry entry = draft_.at(index);
      if (draft_.is_stuck() || !keys_.has(entry.sort_key)) break;
      const bool is_expired = is_due(entry, draft_.now_ms());
      const bool is_full = reply.records.size() == most || bytes > limits::scan_page_bytes;
      // An older client continues after the last record of the reply, so the reply needs one.
      const bool may_stop = range_.has_options() || !reply.records.empty();
      reply.has_more = (is_full && !is_expired) || (may_stop && is_spent());
      if (reply.has_more) {
        if (range_.has_options() && is_spent()) reply.next = continuation_at(entry.sort_key);
        break;
      }
      if (is_expired) {
        draft_.expire_page(entry.sort_key);
        index = start_of({.from = entry.sort_key, .to = entry.sort_key});
        continue;
      }
      const BytesView value = range_.shape == wire::RangeShape::keys ? BytesView() : entry.value;
      bytes += entry.sort_key.size() + value.size();
      reply.records.push_back({entry.sort_key, {true, entry.revision, entry.expires_ms, value}});
      range_.descends ? --index : ++index;
    }
    return reply;
  }

  wire::RangeReply count() {
    const auto stop = remove_expired();
    if (!stop) return {.count = size_of(keys_)};
    wire::RangeReply reply{.has_more = true, .next = continuation_at(*stop)};
    SortKeyRange passed = keys_;
    if (range_.descends) passed.from = reply.next;
    if (!range_.descends) passed.to = reply.next;
    reply.count = size_of(passed);
    return reply;
  }

  wire::RangeReply remove() {
    if (remove_expired()) return {.has_more = true};
    // The removal works even if all owners have lost a page. It fails only if `from` or `to` leads
    // to that page, or if no other page is left. A lost page may have interrupted an expiry, so
    // this call undoes all its expiries. `count` then includes the expired records.
    if (draft_.pages().forgive_lost_page()) draft_.undo();
    const std::size_t count = size_of(keys_);
    if (count == draft_.size()) {
      draft_.clear();
    } else if (count > 0) {
      draft_.remove_range(keys_);
    }
    return {.count = count};
  }

 private:
  /// Removes the expired records of the range. If the call reaches its work limit first, returns
  /// the sort key of the next expired record.
  std::optional<BytesView> remove_expired() {
    while (const auto entry = draft_.first_expired(keys_, range_.descends)) {
      if (is_spent()) return entry->sort_key;
      draft_.expire_page(entry->sort_key);
    }
    return std::nullopt;
  }

  [[nodiscard]] bool is_spent() const {
    return draft_.writes() - first_write_ >= limits::register_range_expired_pages ||
           draft_.pages().change_work_bytes() > limits::register_range_bytes;
  }

  /// Returns the RangeReply::next with which the next request begins at this record.
  [[nodiscard]] Bytes continuation_at(BytesView sort_key) const {
    return range_.descends ? Bytes(sort_key) + '\0' : Bytes(sort_key);
  }

  // If the range lacks a bound, these methods do not read the page at that end.
  std::size_t first_of(const SortKeyRange& keys) {
    return keys.from.empty() ? 0 : draft_.position(keys.from);
  }
  std::size_t end_of(const SortKeyRange& keys) {
    return keys.to ? draft_.position(*keys.to) : draft_.size();
  }
  std::size_t start_of(const SortKeyRange& keys) {
    return range_.descends ? end_of(keys) - 1 : first_of(keys);
  }
  std::size_t size_of(const SortKeyRange& keys) {
    const std::size_t first = first_of(keys);
    return std::max(first, end_of(keys)) - first;
  }

  Draft& draft_;
  wire::RangeRead range_;
  SortKeyRange keys_;
  std::uint64_t first_write_;
};

}  // namespace

Result<Bytes> run_range(Draft& draft, BytesView arguments) {
  const auto range = wire::decode_range(arguments);
  if (!range) return std::unexpected(range.error());
  RangeWalk walk(draft, *range);
  return wire::encode(range->shape == wire::RangeShape::count ? walk.count() : walk.read());
}

Result<Bytes> run_remove_range(Draft& draft, BytesView arguments) {
  const auto range = wire::decode_range(arguments);
  if (!range) return std::unexpected(range.error());
  return wire::encode(RangeWalk(draft, *range).remove());
}

}  // namespace coterie::registers
