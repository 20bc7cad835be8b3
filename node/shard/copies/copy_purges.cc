#include "node/shard/copies/copy_purges.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/limits.h"
#include "base/wire/merging_limits.h"
#include "node/replica/purge.h"
#include "node/shard/copies/key_bucket.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie {
namespace {

RestsOn rests_on(const replica::PartitionCopy& copy, LogPosition position) {
  return {.position = position, .generation = copy.generation(), .purged = copy.purged()};
}

/// Lists the record if a purge has work with it. Returns the time at which to read it again.
WallTime list_versions(BytesView key, const Record& record, Resolver resolver, WallTime now,
                       transfer::PurgeListing& listing) {
  const auto due = replica::purge_for(record, resolver, now);
  if (!due) return replica::purge_time(record, resolver, now);
  listing.entries.push_back({.key = Bytes(key), .digest = due->digest, .what = due->what});
  // An urgent key asks for another round, in case the owners do not agree in this one.
  return resolver == Resolver::merge ? replica::purge_time(record, resolver) : WallTime();
}

}  // namespace

/// The state of one call of list().
struct CopyPurges::Search {
  Listed& out;
  WallTime now;
  WallTime register_now;
  std::vector<Bytes> large = {};  // keys of merging buckets whose outlines are not enough
};

Result<RestsOn> CopyPurges::raise(const wire::PurgeRaise& message) {
  held_.heard_of_purge(message.scope.partition, message.purged);
  const auto copy = held_.find(message.scope, replica::Use::read);
  if (!copy) return std::unexpected(copy.error());
  if (auto listed = replica::check_listed(**copy, message.actor); !listed) {
    return std::unexpected(listed.error());
  }
  const auto position = held_.raise_generation(message.scope.partition, message.scope.generation);
  if (!position) return std::unexpected(position.error());
  return rests_on(**copy, *position);
}

WallTime CopyPurges::examine(BytesView key, BytesView stored, Search& search) const {
  transfer::PurgeListing& listing = search.out.listing;
  if (is_register(stored)) {
    const auto contents = decode_register(key, stored);
    if (!contents) return {};
    // The purge will raise this copy's generation to at least `next`.
    const Generation next{listing.generation.value + 1};
    const std::uint64_t digest = digest_of_encoded(stored);
    const auto what = replica::purgeable(*contents, next, search.register_now,
                                         revision_base_of(held_.epoch(), key));
    if (what && digest != 0) {
      listing.entries.push_back({.key = Bytes(key), .digest = digest, .what = *what});
    }
    if (replica::is_untidy(*contents, search.now)) search.out.untidy.emplace_back(key);
    return replica::purge_time(*contents);
  }
  const auto record = decode_record(key, stored);
  // A bucket that this node does not know was created in a newer epoch. Skip its records, because
  // purging depends on the bucket's settings.
  const auto* bucket = bucket_of(held_.epoch(), key);
  if (!record || bucket == nullptr) return {};
  if (!replica::needs_values(*record, bucket->resolver, search.now)) {
    return list_versions(key, *record, bucket->resolver, search.now, listing);
  }
  search.large.emplace_back(key);
  return WallTime::max();  // list() notes its time after it has read the values
}

std::vector<Wanted> CopyPurges::wanted(const wire::PurgeList& message, WallTime now) const {
  auto page = held_.writer().purge_schedule().due(message.scope.partition, message.from, now);
  std::vector<Wanted> out;
  for (KeyRange& range : page.ranges) {
    out.push_back({.key = std::move(range.from),
                   .to = std::move(range.to),
                   .records = limits::scan_page_records + 1,
                   .entries = limits::walk_page_entries,
                   .detail = Detail::outline});
  }
  return out;
}

Result<CopyPurges::Listed> CopyPurges::list(const wire::PurgeList& message, WallTime now) {
  const auto found = held_.find(message.scope, replica::Use::read);
  if (!found) return std::unexpected(found.error());
  const auto& copy = **found;
  SliceBook& slices = held_.writer().slices();
  PurgeSchedule& schedule = slices.schedule();
  const bool learns_buckets = !slices.buckets().is_known(copy.partition());
  auto page = schedule.due(copy.partition(), message.from, now);
  Listed out{
      .listing = {.generation = copy.generation(), .purged = copy.purged(), .actor = copy.actor()},
      .rests = rests_on(copy, store_.last())};
  Search search{.out = out, .now = now, .register_now = time_for_registers(now)};
  std::vector<std::pair<Bytes, WallTime>> times;
  std::size_t seen = 0;
  Bytes& reach = out.listing.reach;
  const auto visit = [&](BytesView key, BytesView stored) {
    if (++seen > limits::scan_page_records ||
        search.large.size() == limits::large_keys_a_purge_page) {
      reach = key;
      return false;
    }
    if (learns_buckets) slices.buckets().note_write(key);
    const WallTime due = examine(key, stored, search);
    if (due != WallTime::max()) times.emplace_back(key, due);
    return true;
  };
  std::vector<KeyRange> read;
  Wanted part{.entries = limits::walk_page_entries, .detail = Detail::outline};
  for (const KeyRange& range : page.ranges) {
    part.key = range.from;
    part.to = range.to;
    const auto unread = store_.skim_some(part, visit);
    if (!unread) return std::unexpected(unread.error());
    if (!unread->empty()) reach = *unread;
    read.push_back({.from = range.from, .to = reach.empty() ? range.to : reach});
    if (!reach.empty()) break;
  }
  if (reach.empty()) reach = std::move(page.reach);
  for (const Bytes& key : search.large) {
    WallTime& due = times.emplace_back(key, WallTime()).second;
    const auto stored = store_.get(Space::records, key);
    if (!stored || !*stored) continue;
    if (const auto record = decode_record(key, **stored)) {
      due = list_versions(key, *record, Resolver::merge, now, out.listing);
    }
  }
  for (const KeyRange& range : read) {
    if (slices.buckets().note_read(copy.partition(), range)) {
      schedule.forget(copy.partition(), range);
    }
    slices.note_change(copy.partition());
  }
  for (const auto& [key, due] : times) schedule.note(key, due);
  schedule.shrink(copy.partition());
  std::ranges::sort(out.listing.entries, {}, &transfer::PurgeEntry::key);
  return out;
}

Result<CopyPurges::Applied> CopyPurges::apply(const wire::PurgeApply& message, WallTime now) {
  const auto found = held_.find(message.scope, replica::Use::read);
  if (!found) return std::unexpected(found.error());
  auto& copy = **found;
  if (copy.generation() < message.scope.generation) {
    held_.heard_of_purge(copy.partition(), message.scope.generation);
    return fail(ErrorCode::unsure,
                "this copy comes from an old state of the disk and must be refilled");
  }
  if (auto begun = held_.begin_purge(copy, message.scope.generation); !begun) {
    return std::unexpected(begun.error());
  }
  Applied out;
  for (const auto& entry : message.entries) {
    const auto stored = store_.get(Space::records, entry.key);
    if (!stored) return std::unexpected(stored.error());
    const WallTime time = *stored && is_register(**stored) ? time_for_registers(now) : now;
    auto done =
        replica::purge(entry, *stored ? std::optional<BytesView>(**stored) : std::nullopt,
                       resolver_of(held_.epoch(), entry.key), time, message.scope.generation,
                       revision_base_of(held_.epoch(), entry.key), message.may_fold);
    if (!done || done->outcome == replica::PurgeOutcome::unchanged) continue;
    if (done->outcome == replica::PurgeOutcome::foldable) {
      out.compared.foldable.push_back(static_cast<std::uint16_t>(&entry - message.entries.data()));
      out.compared.actor = copy.actor();
      continue;
    }
    const bool is_erased = done->outcome == replica::PurgeOutcome::erase;
    Write write{.space = Space::records,
                .key = Bytes(entry.key),
                .old_leaf_hash = done->old_leaf_hash,
                .new_leaf_hash = done->new_leaf_hash,
                .frees_room = true,
                .old_weight = store_.weight_of(entry.key, {.value = *stored})};
    if (!is_erased) write.value = std::move(done->record);
    if (auto appended = held_.writer().write(std::span(&write, 1)); !appended) {
      return std::unexpected(appended.error());
    }
    records_.forget_minted(entry.key);
    // A forged trace must not stop all later repetitions.
    const auto limit_ms =
        static_cast<std::uint64_t>((now + 4 * limits::max_clock_skew).time_since_epoch().count());
    copy.note_forgotten(std::min(done->forgotten, Timestamp{limit_ms << 16}));
    ++(is_erased ? out.purged : out.trimmed);
  }
  counters_.purged_records += out.purged;
  if (out.purged + out.trimmed > 0) held_.horizons().note_purge(copy, now);
  out.rests = rests_on(copy, store_.last());
  return out;
}

Result<void> CopyPurges::drop_expired_values(BytesView key, WallTime now) {
  const Bucket* bucket = bucket_of(held_.epoch(), key);
  const auto stored = store_.get(Space::records, key);
  if (!stored) return std::unexpected(stored.error());
  if (bucket == nullptr || !*stored) return {};
  auto record = decode_record(key, **stored);
  if (!record) return std::unexpected(record.error());
  const auto tombstone = replica::as_tombstone(*std::move(record), bucket->resolver, now);
  if (!tombstone) return {};
  const std::uint64_t leaf = leaf_hash(key, digest(*tombstone));
  Write write{.space = Space::records,
              .key = Bytes(key),
              .value = encode_record(key, *tombstone),
              .old_leaf_hash = leaf,
              .new_leaf_hash = leaf,
              .frees_room = true,
              .old_weight = store_.weight_of(key, {.value = *stored})};
  const auto appended = held_.writer().write(std::span(&write, 1));
  if (!appended) return std::unexpected(appended.error());
  return {};
}

}  // namespace coterie
