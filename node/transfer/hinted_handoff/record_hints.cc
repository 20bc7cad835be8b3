#include "node/transfer/hinted_handoff/record_hints.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "base/check.h"
#include "storage/records/record.h"
#include "storage/records/versions.h"
#include "storage/walker.h"

namespace coterie::transfer {
namespace {

std::size_t bytes_of(BytesView hint_key, BytesView value) {
  return hint_key.size() + value.size();
}

HintCounts::Share share_of_record(BytesView hint_key, BytesView value) {
  const auto hint = decode_record_hint(value);
  return {.bytes = bytes_of(hint_key, value), .since = hint ? hint->since : WallTime{}};
}

/// Merges two records, so that no write in them is lost.
Result<Bytes> merged(BytesView key, BytesView a, BytesView b, Resolver resolver) {
  const auto ours = decode_record(key, a);
  if (!ours) return std::unexpected(ours.error());
  const auto theirs = decode_record(key, b);
  if (!theirs) return std::unexpected(theirs.error());
  return encode_record(key, sync(*ours, *theirs, resolver));
}

/// Reads a hint. Returns nullopt if the hint or the record in it is damaged.
std::optional<RecordHint> whole(BytesView key, BytesView value) {
  const auto hint = decode_record_hint(value);
  if (!hint || !decode_record(key, hint->record)) return std::nullopt;
  return *hint;
}

}  // namespace

RecordHints::RecordHints(Store& store, const Limits& limits, ResolverOf resolver_of)
    : store_(store),
      limits_(limits),
      resolver_of_(std::move(resolver_of)),
      counts_(store, HintKind::record, share_of_record) {}

Wanted RecordHints::next_page() const {
  if (!is_counted()) return counts_.uncounted();
  const auto [from, to] =
      hints_of(HintKind::record, moves_.front().target, moves_.front().partition);
  return {.space = Space::hints,
          .key = std::max(from, moves_.front().next_key),
          .to = to,
          .records = limits::batch_writes / 2,
          .bytes = limits::scan_page_bytes};
}

Result<void> RecordHints::work(WallTime now) {
  if (!is_counted()) return counts_.count_page();
  return moves_.empty() ? Result<void>{} : move_page(now);
}

Result<LogPosition> RecordHints::keep(const Hint& hint, WallTime now) {
  if (auto read = decode_record(hint.key, hint.record); !read) {
    return std::unexpected(read.error());
  }
  const HintKey parts{.kind = HintKind::record,
                      .target = hint.target,
                      .partition = hint.partition,
                      .key = hint.key};
  const Bytes hint_key = encode_hint_key(parts);
  const auto stored = store_.read(Space::hints, hint_key);
  if (!stored) return std::unexpected(stored.error());
  auto joined_value = joined(hint.key, stored->value.value_or(BytesView()),
                             {.since = now,
                              .generation = hint.generation,
                              .owners = std::max<std::uint8_t>(hint.owners, 1),
                              .record = hint.record,
                              .may_lag = hint.may_lag});
  if (!joined_value) return std::unexpected(joined_value.error());
  Bytes value = *std::move(joined_value);
  if (stored->value && *stored->value == value) return stored->rests_on;
  const std::size_t size_before = stored->value ? stored->value->size() : 0;
  if (value.size() > size_before && is_full()) {
    ++counters_.refused;
    return std::unexpected(
        Error{.code = ErrorCode::hints_full,
              .message = "this node has no room for more hints for owners that are away",
              .retry_after_ms = 1000});
  }
  const auto share = share_of_record(hint_key, value);
  Write write{.space = Space::hints, .key = hint_key, .value = std::move(value)};
  const auto appended = store_.append(std::span(&write, 1));
  if (!appended) return appended;
  ++(size_before > 0 ? counters_.coalesced : counters_.kept);
  if (!counts_.will_count(hint_key)) {
    // Add the hint's new size before subtracting its old one. Otherwise the partition's count could
    // fall to zero in between, and counts_ would remove its entry.
    counts_.add(hint.target, hint.partition, share);
    if (size_before > 0) {
      counts_.subtract(hint.target, hint.partition, hint_key.size() + size_before);
    }
  }
  if (on_kept_) on_kept_();
  return appended;
}

/// Returns the new content of a hint after `other` has been merged into it. `known` is the stored
/// content, or empty if there is no such hint yet.
Result<Bytes> RecordHints::joined(BytesView key, BytesView known, const RecordHint& other) const {
  if (const auto read = decode_record_hint(known);
      !read && read.error().code == ErrorCode::unsupported_version) {
    return std::unexpected(read.error());
  }
  // If the stored hint is damaged, its record is lost already, so the new one replaces it.
  const auto before = known.empty() ? std::nullopt : whole(key, known);
  if (!before) return encode_record_hint(other);
  const auto both = merged(key, before->record, other.record, resolver_of_(key));
  if (!both) return std::unexpected(both.error());
  return encode_record_hint({.since = std::min(before->since, other.since),
                             .generation = std::min(before->generation, other.generation),
                             .owners = std::max(before->owners, other.owners),
                             .record = *both,
                             .may_lag = before->may_lag || other.may_lag});
}

Result<RecordHints::Found> RecordHints::find(PartitionId partition, BytesView key) const {
  check(is_counted(), "hints are read once all are counted");
  Found out;
  for (const auto& [target, groups] : counts_.targets()) {
    if (!groups.contains(partition)) continue;
    const auto stored = store_.read(
        Space::hints,
        encode_hint_key(
            {.kind = HintKind::record, .target = target, .partition = partition, .key = key}));
    if (!stored) return std::unexpected(stored.error());
    out.rests_on = std::max(out.rests_on, stored->rests_on);
    if (!stored->value) continue;
    const auto hint = whole(key, *stored->value);
    if (!hint) out.is_damaged = true;
    if (!hint) continue;
    if (out.record.empty()) {
      out.record = hint->record;
      out.generation = hint->generation;
      continue;
    }
    auto both = merged(key, out.record, hint->record, resolver_of_(key));
    if (!both) return std::unexpected(both.error());
    out.record = *std::move(both);
    out.generation = std::min(out.generation, hint->generation);
  }
  return out;
}

Result<RecordHints::Keys> RecordHints::keys(PartitionId partition, BytesView from, BytesView to,
                                            std::size_t most, bool descends) const {
  check(is_counted(), "hints are read once all are counted");
  // Hints are stored per target node. Read `most` + 1 keys of each target, and merge them.
  std::set<Bytes> found;
  for (const auto& [target, groups] : counts_.targets()) {
    if (!groups.contains(partition)) continue;
    HintKey bound{.kind = HintKind::record, .target = target, .partition = partition, .key = from};
    const Bytes first = encode_hint_key(bound);
    bound.key = to;
    const Bytes end =
        to.empty() ? hints_of(HintKind::record, target, partition).to : encode_hint_key(bound);
    std::size_t seen = 0;
    const auto take = [&](BytesView key, BytesView /*value*/) {
      found.emplace(decode_hint_key(key)->key);
      return ++seen <= most;
    };
    const auto scanned = descends ? store_.skim_back(Detail::key, Space::hints, first, end, take)
                                  : store_.skim(Detail::key, Space::hints, first, end, take);
    if (!scanned) return std::unexpected(scanned.error());
  }
  Keys out{.keys = {found.begin(), found.end()}, .is_truncated = found.size() > most};
  if (descends) std::ranges::reverse(out.keys);
  if (out.is_truncated) out.keys.resize(most);
  return out;
}

std::uint64_t RecordHints::hints_of_partition(PartitionId partition) const {
  std::uint64_t count = 0;
  for (const auto& [target, groups] : counts_.targets()) {
    const auto group = groups.find(partition);
    if (group != groups.end()) count += group->second.hints;
  }
  return count;
}

Result<Bytes> RecordHints::get(BytesView hint_key) const {
  auto stored = store_.get(Space::hints, hint_key);
  if (!stored) return std::unexpected(stored.error());
  return std::move(*stored).value_or(Bytes());
}

bool RecordHints::outlives_purge(BytesView hint_key, Generation purged) {
  const auto value = get(hint_key);
  if (!value) return true;
  auto hint = decode_record_hint(*value);
  if (!hint || !hint->may_lag) {
    // An owner had this write before the purge, or the purge waited until this node had delivered
    // it. Sending it again could bring deleted data back.
    erase(hint_key, Why::outdated);
    return false;
  }
  hint->generation = std::max(hint->generation, purged);
  Write write{.space = Space::hints, .key = Bytes(hint_key), .value = encode_record_hint(*hint)};
  (void)store_.append(std::span(&write, 1));  // after a failure, the owner refuses the hint again
  return true;
}

void RecordHints::erase(BytesView hint_key, Why why) {
  check(is_counted(), "hints are erased once all are counted");
  const auto known = store_.get(Space::hints, hint_key);
  if (!known || !*known) return;
  const std::size_t bytes = bytes_of(hint_key, **known);
  Write write{.space = Space::hints, .key = Bytes(hint_key)};
  if (!store_.append(std::span(&write, 1))) return;
  const auto parts = *decode_hint_key(hint_key);
  counts_.subtract(parts.target, parts.partition, bytes);
  ++(why == Why::held       ? counters_.held
     : why == Why::outdated ? counters_.outdated
                            : counters_.damaged);
  if (on_erased_) on_erased_(parts.partition);
}

void RecordHints::move(NodeId target, PartitionId partition, NodeId to) {
  moves_.push_back({.target = target, .partition = partition, .to = to});
}

/// Reassigns one batch of hints from a former owner to a current one. A single log append erases
/// the old hint and stores the new one, so a crash can neither lose nor duplicate a hint.
Result<void> RecordHints::move_page(WallTime now) {
  const Move move = moves_.front();
  std::vector<std::pair<Bytes, Bytes>> hints;
  const auto next = walk_page(store_, next_page(), [&](BytesView key, BytesView value) {
    hints.emplace_back(Bytes(key), Bytes(value));
    return Visit::go_on;
  });
  if (!next) return std::unexpected(next.error());
  for (const auto& [hint_key, value] : hints) {
    HintKey parts = *decode_hint_key(hint_key);
    parts.target = move.to;
    const Bytes to_key = encode_hint_key(parts);
    const auto there = store_.get(Space::hints, to_key);
    if (!there) return std::unexpected(there.error());
    Bytes after = value;
    if (*there) {
      const auto hint = whole(parts.key, value);
      auto both = hint ? joined(parts.key, **there, *hint) : Result<Bytes>(**there);
      if (!both) return std::unexpected(both.error());
      after = *std::move(both);
    }
    auto share = share_of_record(to_key, after);
    if (!decode_record_hint(after)) share.since = now;
    std::array<Write, 2> writes{
        Write{.space = Space::hints, .key = to_key, .value = std::move(after)},
        Write{.space = Space::hints, .key = hint_key}};
    if (auto taken = store_.append(writes); !taken) return std::unexpected(taken.error());
    counts_.add(move.to, move.partition, share);
    counts_.subtract(move.target, move.partition, bytes_of(hint_key, value));
    if (*there) counts_.subtract(move.to, move.partition, bytes_of(to_key, **there));
    if (on_erased_) on_erased_(parts.partition);
  }
  end_move_page(*next, !hints.empty());
  return {};
}

void RecordHints::end_move_page(BytesView next_key, bool has_moved) {
  Move& move = moves_.front();
  move.next_key = next_key;
  move.has_moved |= has_moved;
  if (!next_key.empty()) return;
  // A new hint may have a key that this pass has already left behind. Then start another pass.
  const auto groups = counts_.targets().find(move.target);
  const bool has_more =
      groups != counts_.targets().end() && groups->second.contains(move.partition);
  if (!std::exchange(move.has_moved, false) || !has_more) moves_.pop_front();
}

void RecordHints::drop_older_than(WallTime when) {
  std::vector<Bytes> old;
  const auto range = hints_of(HintKind::record);
  (void)store_.scan(Space::hints, range.from, range.to, [&](BytesView key, BytesView value) {
    const auto hint = decode_record_hint(value);
    if (hint && hint->since <= when) old.emplace_back(key);
    return true;
  });
  for (const auto& hint_key : old) erase(hint_key, Why::held);
}

}  // namespace coterie::transfer
