#include "node/transfer/hinted_handoff/hint_book.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.h"
#include "storage/walker.h"

namespace coterie::transfer {
namespace {

/// Roughly the disk space that a hint takes in the log and in LMDB, besides its key.
constexpr std::size_t hint_overhead_bytes = 48;

std::size_t bytes_of(BytesView hint_key) {
  return hint_key.size() + hint_overhead_bytes;
}

/// Returns the size and the timestamp of a hint. A hint with an unreadable timestamp counts as
/// expired, so it will be dropped and its partition marked for anti-entropy.
HintCounts::Share share_of(BytesView hint_key, BytesView value) {
  return {.bytes = bytes_of(hint_key), .since = decode_since(value).value_or(WallTime{})};
}

}  // namespace

HintBook::HintBook(Store& store, const Limits& limits)
    : store_(store), limits_(limits), marks_(store), counts_(store, HintKind::strict, share_of) {}

Wanted HintBook::next_page() const {
  if (!is_counted()) return counts_.uncounted();
  const auto [target, partition] = *dropping_.begin();
  const auto [from, to] = hints_of(HintKind::strict, target, partition);
  const bool has_begun = dropped_to_ > from && dropped_to_ < to;
  return {.space = Space::hints,
          .key = has_begun ? dropped_to_ : from,
          .to = to,
          .records = limits::scan_page_records};
}

Result<void> HintBook::work() {
  if (!is_counted()) return load_page();
  marks_.save();
  return dropping_.empty() ? Result<void>{} : drop_page();
}

Result<void> HintBook::load_page() {
  if (!are_marks_loaded_) {
    if (auto loaded = marks_.load(); !loaded) return loaded;
    are_marks_loaded_ = true;
  }
  return counts_.count_page();
}

Result<void> HintBook::drop_page() {
  const auto [target, partition] = *dropping_.begin();
  std::vector<Write> erasures;
  const auto next = walk_page(store_, next_page(), [&](BytesView key, BytesView /*value*/) {
    erasures.push_back({.space = Space::hints, .key = Bytes(key)});
    return Visit::go_on;
  });
  if (!next) return std::unexpected(next.error());
  if (!erasures.empty()) {
    if (auto taken = store_.append(erasures); !taken) return std::unexpected(taken.error());
  }
  for (const auto& erasure : erasures) counts_.subtract(target, partition, bytes_of(erasure.key));
  counters_.dropped += erasures.size();
  dropped_to_ = *next;
  if (next->empty()) dropping_.erase(dropping_.begin());
  return {};
}

void HintBook::leave(NodeId target, PartitionId partition, BytesView key, WallTime now) {
  if (is_dropping(target, partition)) {
    ++counters_.not_taken;
    return mark_in_place_of_hints(partition, target, now);
  }
  Bytes hint = encode_hint_key({.target = target, .partition = partition, .key = key});
  const auto known = store_.get(Space::hints, hint);
  if (known && *known) {
    ++counters_.coalesced;
    // Puts do not end in the order in which they began, and the hint has the time of the oldest.
    if (marks_keep_age_ && now < share_of(hint, **known).since) {
      if (!counts_.will_count(hint)) counts_.backdate(target, partition, now);
      Write write{.space = Space::hints, .key = std::move(hint), .value = encode_since(now)};
      (void)store_.append(std::span(&write, 1));
    }
    return;
  }
  if (!has_room(now)) {
    ++counters_.not_taken;
    return mark_in_place_of_hints(partition, target, now);
  }
  const std::size_t bytes = bytes_of(hint);
  const bool will_be_counted = counts_.will_count(hint);
  Write write{.space = Space::hints, .key = std::move(hint), .value = encode_since(now)};
  if (!store_.append(std::span(&write, 1))) {
    ++counters_.not_taken;
    return mark_in_place_of_hints(partition, target, now);
  }
  ++counters_.left;
  if (!will_be_counted) counts_.add(target, partition, {.bytes = bytes, .since = now});
}

void HintBook::erase(NodeId target, PartitionId partition, BytesView key) {
  check(is_counted(), "hints are erased once all are counted");
  if (is_dropping(target, partition)) return;
  Bytes hint = encode_hint_key({.target = target, .partition = partition, .key = key});
  const auto known = store_.get(Space::hints, hint);
  if (!known || !*known) return;
  const std::size_t bytes = bytes_of(hint);
  Write write{.space = Space::hints, .key = std::move(hint)};
  if (!store_.append(std::span(&write, 1))) return;
  counts_.subtract(target, partition, bytes);
}

void HintBook::give_up(NodeId target, PartitionId partition, WallTime now) {
  const WallTime since = marks_keep_age_ ? counts_.targets().at(target).at(partition).oldest : now;
  mark_in_place_of_hints(partition, target, since);
  dropping_.insert({target, partition});
}

void HintBook::mark_in_place_of_hints(PartitionId partition, NodeId target, WallTime now) {
  const std::size_t before = marks_.size();
  marks_.add(partition, target, now);
  marks_for_hints_ += marks_.size() - before;
}

void HintBook::forget(NodeId target, PartitionId partition) {
  dropping_.insert({target, partition});
}

/// Returns true if there is room for one more hint. If there is not, frees space: finds the (node,
/// partition) pair with the most hints, and replaces those hints with a mark for anti-entropy.
bool HintBook::has_room(WallTime now) {
  if (!counts_.reach(limits_)) return true;
  // Do not drop more hints while a drop is in progress, or while the hints from before the restart
  // are still being counted.
  if (!dropping_.empty() || !is_counted()) return false;
  const HintCounts::Tally* largest = nullptr;
  std::pair<NodeId, PartitionId> whose;
  for (const auto& [target, groups] : counts_.targets()) {
    for (const auto& [partition, tally] : groups) {
      if (largest != nullptr && tally.hints <= largest->hints) continue;
      largest = &tally;
      whose = {target, partition};
    }
  }
  if (largest != nullptr) give_up(whose.first, whose.second, now);
  return false;
}

void HintBook::check_age(WallTime now) {
  marks_.save();
  for (const auto& [target, groups] : counts_.targets()) {
    for (const auto& [partition, tally] : groups) {
      if (tally.oldest <= now - limits_.age) give_up(target, partition, now);
    }
  }
}

bool HintBook::has(BytesView hint) const {
  const auto known = store_.get(Space::hints, hint);
  return !known || *known;
}

bool HintBook::is_dropping(NodeId target, PartitionId partition) const {
  return dropping_.contains({target, partition});
}

}  // namespace coterie::transfer
