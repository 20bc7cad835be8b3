#include "node/replica/purge.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "node/replica/register_votes.h"
#include "storage/counts/weight.h"
#include "storage/records/attempt_traces.h"
#include "storage/records/register_skim.h"
#include "storage/records/versions.h"

namespace coterie::replica {
namespace {

std::uint64_t long_before(WallTime now) {
  const WallTime before = std::max(now - limits::expired_before_purge, WallTime());
  return static_cast<std::uint64_t>(before.time_since_epoch().count());
}

bool is_merging_outline(const Record& record, Resolver resolver) {
  return resolver == Resolver::merge && !record.siblings.empty() &&
         record.siblings.front().value.empty();
}

bool needs_trim(const Record& record) {
  if (record.context.size() <= limits::dead_actors_a_record) return false;
  const std::size_t traces = count_traces(record.context);
  const std::size_t dead = record.context.size() - trimmed(record).context.size();
  return traces > limits::dead_traces_a_record || dead > traces + limits::dead_actors_a_record;
}

/// Leaves room to add a grace time, whatever time a client has stated.
WallTime stored_time(std::uint64_t ms) {
  return WallTime(std::chrono::milliseconds(std::min<std::uint64_t>(ms, INT64_MAX / 2)));
}

WallTime expiry_time(std::uint64_t expires_ms, std::chrono::milliseconds grace = {}) {
  return expires_ms == 0 ? WallTime::max() : stored_time(expires_ms) + grace;
}

/// Until this time, only the record's traces stop the late first attempt of a repeated write.
WallTime windows_closed(const Record& record) {
  const Timestamp end = end_of_windows(record.context);
  return end.value == 0 || is_planted("purge in window") ? WallTime()
                                                         : stored_time(end.wall_ms() + 1);
}

/// Follows purgeable(). Not for merging buckets.
WallTime versions_purge_time(const Record& record, Resolver resolver) {
  WallTime last = windows_closed(record);
  if (needs_trim(record)) return last;
  if (!record.optional_fields.empty()) return WallTime::max();
  for (const Sibling& sibling : record.siblings) {
    WallTime gone = expiry_time(sibling.expires_ms, limits::expired_before_purge);
    if (resolver == Resolver::lww && sibling.is_delete) {
      gone = std::min(gone, stored_time(sibling.timestamp.wall_ms()));
    }
    last = std::max(last, gone);
  }
  return last;
}

/// The entries of a register, which skim_register() does not keep.
struct EntrySummary {
  bool has_any = false;
  WallTime first_expiry = WallTime::max();

  void operator()(const RegisterEntry& entry) {
    has_any = true;
    first_expiry = std::min(first_expiry, expiry_time(entry.expires_ms));
  }
};

/// Follows is_untidy() and may_erase().
WallTime register_purge_time(const Register& value, const EntrySummary& entries) {
  if (is_untidy(value, WallTime())) return {};
  if (entries.has_any || !value.links.empty()) {
    if (is_page(value)) return WallTime::max();
    return std::min(entries.first_expiry, expiry_time(first_expiry_ms(value)));
  }
  WallTime last;
  for (const RegisterClient& client : value.clients) {
    last =
        std::max<WallTime>(last, stored_time(client.time_ms) + 2 * limits::register_outcome_kept);
  }
  return last;
}

}  // namespace

std::optional<wire::Purging> purgeable(const Record& record, Resolver resolver, WallTime now) {
  if (now < windows_closed(record)) return std::nullopt;
  const auto long_ago = long_before(now);
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  const bool shows_nothing = std::ranges::all_of(record.siblings, [&](const Sibling& sibling) {
    // An element is dropped by a write, or it could come back from an owner that misses the purge.
    if (resolver == Resolver::merge)
      return is_planted("erase cancels") && sibling.is_delete && sibling.timestamp == Timestamp{};
    // Until this node's clock has reached the delete, only the tombstone stops a late put.
    const bool is_removed =
        resolver == Resolver::lww && sibling.is_delete && sibling.timestamp.wall_ms() <= now_ms;
    return is_removed || (sibling.expires_ms != 0 && sibling.expires_ms < long_ago);
  });
  if (shows_nothing) {
    if (!record.optional_fields.empty()) return std::nullopt;
    return wire::Purging::erase;
  }
  if (needs_trim(record)) return wire::Purging::trim;
  return std::nullopt;
}

std::optional<merging::Due> purge_for(const Record& record, Resolver resolver, WallTime now) {
  const auto what = purgeable(record, resolver, now);
  if (resolver == Resolver::merge && what != wire::Purging::erase &&
      !is_merging_outline(record, resolver)) {
    if (const auto due = merging::due(record, long_before(now))) return due;
  }
  if (!what) return std::nullopt;
  return merging::Due{.what = *what, .digest = digest(record)};
}

std::optional<Record> as_tombstone(Record record, Resolver resolver, WallTime now) {
  if (resolver == Resolver::merge || purgeable(record, resolver, now) != wire::Purging::erase ||
      std::ranges::all_of(record.siblings, &Sibling::is_delete)) {
    return std::nullopt;
  }
  for (Sibling& sibling : record.siblings) {
    sibling.is_delete = true;
    sibling.value = {};
  }
  return record;
}

bool needs_values(const Record& record, Resolver resolver, WallTime now) {
  return is_merging_outline(record, resolver) && merging::may_be_due(record, long_before(now));
}

std::optional<wire::Purging> purgeable(const Register& value, Generation generation, WallTime now,
                                       std::uint64_t revision_base) {
  return may_erase(value, generation, now, revision_base) ? std::optional(wire::Purging::erase)
                                                          : std::nullopt;
}

bool is_untidy(const Register& value, WallTime now) {
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  return !is_page(value) &&
         (value.accepted.is_none() || value.marks.are_pending() || needs_tidying(value, now_ms));
}

WallTime purge_time(BytesView record, Resolver resolver) {
  if (is_register(record)) {
    EntrySummary entries;
    const auto value = skim_register(record, std::ref(entries));
    return value ? register_purge_time(*value, entries) : WallTime();
  }
  const auto versions = decode_checked_record(record);
  return versions ? purge_time(*versions, resolver) : WallTime();
}

WallTime purge_time(const Record& record, Resolver resolver) {
  if (resolver != Resolver::merge) return versions_purge_time(record, resolver);
  // Finding the work in a merging record costs too much to do it for each write.
  return merging::is_urgent(record) ? purge_at_once : WallTime();
}

WallTime purge_time(const Record& record, Resolver resolver, WallTime now) {
  if (resolver != Resolver::merge) return versions_purge_time(record, resolver);
  // Without a write, only an expiry can bring new work.
  WallTime next = windows_closed(record) > now ? windows_closed(record) : WallTime::max();
  for (const Sibling& sibling : record.siblings) {
    const WallTime gone = expiry_time(sibling.expires_ms, limits::expired_before_purge);
    if (gone >= now) next = std::min(next, gone);
  }
  return next;
}

WallTime purge_time(const Register& value) {
  return register_purge_time(value, {.has_any = !value.entries.empty()});
}

Result<RegisterSummary> summarize_register(BytesView key, BytesView bytes,
                                           const RecordRoles* roles) {
  EntrySummary entries;
  std::optional<RegisterWeigher> weigher;
  if (roles != nullptr) weigher.emplace(*roles, key);
  const auto value = check_and_skim_register(key, bytes, [&](const RegisterEntry& entry) {
    entries(entry);
    if (weigher) (*weigher)(entry);
  });
  if (!value) return std::unexpected(value.error());
  const std::uint64_t digest = digest_of_encoded(bytes);
  const std::uint64_t leaf = leaf_hash(key, digest);
  return RegisterSummary{
      .ballots = {.promised = value->promised, .accepted = value->accepted},
      .digest = digest,
      .leaf_hash = leaf,
      .purge_due = register_purge_time(*value, entries),
      .weight = weigher ? std::optional(weigher->weight(*value, leaf)) : std::nullopt};
}

Result<Purged> purge(const wire::PurgeEntry& entry, std::optional<BytesView> local,
                     Resolver resolver, WallTime now, Generation generation,
                     std::uint64_t revision_base, bool may_fold) {
  if (!local) return Purged{};
  if (is_register(*local)) {
    const auto value = decode_register(entry.key, *local);
    if (!value) return std::unexpected(value.error());
    const std::uint64_t digest = digest_of_encoded(*local);
    if (digest != entry.digest || purgeable(*value, generation, now, revision_base) != entry.what) {
      return Purged{};
    }
    return Purged{.outcome = PurgeOutcome::erase,
                  .record = {},
                  .old_leaf_hash = leaf_hash(entry.key, digest)};
  }
  const auto record = decode_record(entry.key, *local);
  if (!record) return std::unexpected(record.error());
  const merging::Due work{.what = entry.what, .digest = entry.digest};
  if (purge_for(*record, resolver, now) != work) return Purged{};
  if (entry.what == wire::Purging::fold && !may_fold)
    return Purged{.outcome = PurgeOutcome::foldable};
  Purged out{.old_leaf_hash = leaf_hash(entry.key, digest_of_encoded(*local))};
  if (entry.what == wire::Purging::erase || entry.what == wire::Purging::trim) {
    out.forgotten = newest_trace(record->context);
  }
  if (entry.what == wire::Purging::erase) {
    if (resolver == Resolver::lww) out.forgotten = greatest_timestamp(*record);
    out.outcome = PurgeOutcome::erase;
    return out;
  }
  auto kept = entry.what == wire::Purging::trim
                  ? encode_record(entry.key, trimmed(*record))
                  : merging::tidied(entry.key, *record, work, generation);
  if (!kept) return Purged{};
  out.outcome = PurgeOutcome::rewrite;
  out.record = *std::move(kept);
  out.new_leaf_hash = leaf_hash(entry.key, digest_of_encoded(out.record));
  return out;
}

}  // namespace coterie::replica
