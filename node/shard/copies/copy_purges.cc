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

/// Returns true if the register needs a cleanup that a purge cannot do, because the owners must
/// vote on it. Such a register has expired records, unused pages, an unfinished transaction, or a
/// promised ballot without any contents.
bool is_untidy(const Register& value, WallTime now) {
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  return !is_page(value) &&
         (value.accepted.is_none() || value.marks.are_pending() || needs_tidying(value, now_ms));
}

}  // namespace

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

Result<CopyPurges::Listed> CopyPurges::list(const wire::PurgeList& message, WallTime now) {
  const auto found = held_.find(message.scope, replica::Use::read);
  if (!found) return std::unexpected(found.error());
  const auto& copy = **found;
  const Epoch& epoch = held_.epoch();
  const KeyRange range = range_of(copy.partition(), epoch.partitions());
  Listed out{
      .listing = {.generation = copy.generation(), .purged = copy.purged(), .actor = copy.actor()},
      .rests = rests_on(copy, store_.last())};
  // The purge will raise this copy's generation to at least `next`.
  const Generation next{copy.generation().value + 1};
  const WallTime register_now = time_for_registers(now);
  std::size_t seen = 0;
  std::vector<Bytes> large;  // keys of merging buckets whose outlines are not enough
  const auto consider = [&](BytesView key, const Record& record, Resolver resolver) {
    if (const auto due = replica::purge_for(record, resolver, now)) {
      out.listing.entries.push_back({.key = Bytes(key), .digest = due->digest, .what = due->what});
    }
  };
  const auto visit = [&](BytesView key, BytesView value) {
    if (++seen > limits::scan_page_records || large.size() == limits::large_keys_a_purge_page) {
      out.listing.reach = key;
      return false;
    }
    if (is_register(value)) {
      const auto contents = decode_register(key, value);
      const std::uint64_t digest = digest_of_encoded(value);
      const auto what = contents && digest != 0 ? replica::purgeable(*contents, next, register_now,
                                                                     revision_base_of(epoch, key))
                                                : std::nullopt;
      if (what) out.listing.entries.push_back({.key = Bytes(key), .digest = digest, .what = *what});
      if (contents && is_untidy(*contents, now)) out.untidy.emplace_back(key);
      return true;
    }
    const auto record = decode_record(key, value);
    if (!record) return true;
    // A bucket that this node does not know was created in a newer epoch. Skip its records, because
    // purging depends on the bucket's settings.
    const auto* bucket = bucket_of(epoch, key);
    if (bucket == nullptr) return true;
    if (replica::needs_values(*record, bucket->resolver, now)) {
      large.emplace_back(key);
    } else {
      consider(key, *record, bucket->resolver);
    }
    return true;
  };
  const BytesView from = std::max<BytesView>(range.from, message.from);
  if (auto scanned = store_.skim(Detail::outline, Space::records, from, range.to, visit);
      !scanned) {
    return std::unexpected(scanned.error());
  }
  for (const Bytes& key : large) {
    const auto stored = store_.get(Space::records, key);
    if (!stored || !*stored) continue;
    if (const auto record = decode_record(key, **stored)) consider(key, *record, Resolver::merge);
  }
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
    ++(is_erased ? out.purged : out.trimmed);
  }
  counters_.purged_records += out.purged;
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
