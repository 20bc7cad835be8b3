#include "node/eviction/remover.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "base/wire/exact_context.h"
#include "node/coordinator/common/visible.h"
#include "node/eviction/function.h"
#include "node/eviction/stored_keys.h"
#include "node/shard/shard.h"
#include "redis_formats/record_roles.h"
#include "storage/counts/weight.h"
#include "storage/records/attempt_traces.h"
#include "storage/records/versions.h"

namespace coterie::eviction {
namespace {

std::size_t keys_of(const Remover::Removal& removal) {
  return std::max<std::size_t>(removal.sort_keys.size(), 1);
}

Bytes all_with(Fate fate, const Remover::Removal& removal) {
  Bytes fates(keys_of(removal), std::to_underlying(fate));
  return fates;
}

}  // namespace

wire::Quorum r_meeting_writes(const Bucket& bucket, std::uint32_t replicas, bool is_resizing) {
  if (bucket.has_site_quorums()) return {wire::Quorum::each};
  const std::uint32_t majority = replicas / 2 + 1;
  if (is_resizing) return bucket.r < majority ? wire::Quorum{wire::Quorum::quorum} : wire::Quorum{};
  return {static_cast<std::uint8_t>(std::max(majority, replicas + 1 - bucket.lowest_w()))};
}

VersionVector expired_siblings(const Record& record, WallTime now) {
  const auto long_ago_ms = (now - limits::expired_before_purge).time_since_epoch().count();
  VersionVector out;
  // The siblings are sorted by dot. A context cannot skip an earlier dot of the same actor.
  std::optional<ActorId> living;
  for (const Sibling& sibling : record.siblings) {
    if (sibling.expires_ms == 0 || std::cmp_greater_equal(sibling.expires_ms, long_ago_ms)) {
      living = sibling.dot.actor;
    } else if (living != sibling.dot.actor) {
      out.add(sibling.dot);
    }
  }
  return out;
}

Remover::Remover(Shard& shard, std::uint64_t seed)
    : shard_(shard), requests_(shard.make_background_client(seed)) {}

void Remover::start(Removal removal) {
  Load& running = load(removal.bucket);
  running.keys += keys_of(removal);
  running.bytes += removal.bytes;
  const auto shared = std::make_shared<const Removal>(std::move(removal));
  shard_.parked().when_at_hand({.key = shared->stored_key},
                               lifeline_.guard([this, shared] { send(shared); }));
}

void Remover::send(const Running& removal) {
  const Bucket* bucket = shard_.view().epoch->bucket(removal->bucket);
  const bool is_wanted = bucket != nullptr &&
                         (removal->sort_keys.empty() || service::evicts(*bucket)) &&
                         (!removal->is_wanted || removal->is_wanted(*removal));
  if (!is_wanted) return finish(*removal, {});
  const auto stored = shard_.store().read(Space::records, removal->stored_key);
  if (!stored) return finish(*removal, {});
  if (!stored->value) return finish(*removal, all_with(Fate::absent, *removal));
  if (bucket->is_linearizable()) return send_victims(removal, *bucket, *stored->value);
  send_delete(removal, *bucket, *stored->value);
}

void Remover::send_victims(const Running& removal, const Bucket& bucket, BytesView record) {
  const auto contents = decode_register(removal->stored_key, record);
  if (!contents) return finish(*removal, {});
  const Victims victims{.are_redis_keys = has_redis_heads(bucket),
                        .only_expiring = bucket.eviction == Eviction::expiring,
                        .revision = contents->revision,
                        .sort_keys = {removal->sort_keys.begin(), removal->sort_keys.end()}};
  requests_->apply({.bucket = bucket.id,
                    .partition_key = Bytes(name_in(removal->stored_key).partition_key),
                    .function = function_name,
                    .arguments = encode(victims),
                    .only_reads = true},
                   [this, removal](const Result<wire::ApplyReply>& reply) {
                     finish(*removal, reply ? reply->result : BytesView());
                   });
}

void Remover::send_delete(const Running& removal, const Bucket& bucket, BytesView record) {
  const BytesView key = removal->stored_key;
  const auto versions = decode_record(key, record);
  if (!versions) return finish(*removal, {});
  const auto is_gone_at = [&](WallTime time) {
    Bytes room;
    return coordinator::visible(*versions, bucket.resolver, time, room).empty();
  };
  const bool has_expired = is_gone_at(shard_.clock().passed());
  // A key with siblings may be evicted as `volatile` only if all of them expire.
  const bool is_victim = !removal->sort_keys.empty() &&
                         (bucket.eviction == Eviction::lru || is_gone_at(WallTime::max()));
  if (!has_expired && removal->sort_keys.empty() && bucket.resolver == Resolver::siblings) {
    return delete_siblings(removal, expired_siblings(*versions, shard_.clock().passed()));
  }
  if (weigh(redis::record_roles, key, record).is_empty() || !(has_expired || is_victim)) {
    return finish(*removal, all_with(Fate::absent, *removal));
  }
  if (bucket.is_merging() && removal->sort_keys.empty()) return read_and_delete(removal, bucket);
  delete_seen(removal, context_to_remove(key, *versions, bucket, has_expired),
              has_expired ? Fate::absent : Fate::evicted);
}

/// No reader sees these siblings, so one owner's answer is enough, and no fallback needs the
/// record.
void Remover::delete_siblings(const Running& removal, const VersionVector& expired) {
  if (expired.is_empty()) return finish(*removal, {});
  const Bytes context = encode_context(removal->stored_key, {.seen = expired, .greatest = {}});
  requests_->put({.key = name_in(removal->stored_key),
                  .context = context,
                  .is_delete = true,
                  .w = {1},
                  .sloppy = wire::Sloppy::no},
                 [this, removal](const Result<wire::PutReply>&) { finish(*removal, {}); });
}

/// Another owner may know a later expiry of a merging key. So a quorum must find the key expired.
void Remover::read_and_delete(const Running& removal, const Bucket& bucket) {
  const Epoch& epoch = *shard_.view().epoch;
  const wire::Quorum r = r_meeting_writes(bucket, epoch.replicas(), epoch.is_resizing());
  // The delete must not need more owners than the read.
  const wire::Quorum w = r.count < bucket.w ? r : wire::Quorum{};
  requests_->get({.key = name_in(removal->stored_key), .r = r},
                 [this, removal, r, w](const Result<wire::GetReply>& reply) {
                   if (!reply || !reply->siblings.empty()) return finish(*removal, {});
                   delete_seen(removal, reply->context, Fate::absent,
                               r.is_number() ? r : wire::Quorum{}, w);
                 });
}

void Remover::delete_seen(const Running& removal, BytesView context, Fate fate, wire::Quorum r,
                          wire::Quorum w) {
  const Bytes exact = Bytes(wire::exact_context_mark).append(context);
  requests_->put(
      {.key = name_in(removal->stored_key), .context = exact, .is_delete = true, .w = w, .r = r},
      [this, removal, fate](const Result<wire::PutReply>& reply) {
        finish(*removal, reply ? all_with(fate, *removal) : Bytes());
      });
}

void Remover::finish(const Removal& removal, BytesView fates) {
  Load& running = load(removal.bucket);
  running.keys -= keys_of(removal);
  running.bytes -= removal.bytes;
  if (fates.size() != removal.sort_keys.size()) fates = {};
  const auto count =
      static_cast<std::uint64_t>(std::ranges::count(fates, std::to_underlying(Fate::evicted)));
  running.freed_bytes += removal.bytes * count / keys_of(removal);
  evicted_ += count;
  if (count > 0 && listener_) announce(removal, fates);
  if (removal.done) removal.done(removal, fates);
}

void Remover::announce(const Removal& removal, BytesView fates) {
  const Bucket* bucket = shard_.view().epoch->bucket(removal.bucket);
  if (bucket == nullptr || !bucket->has_database_settings()) return;
  std::vector<BytesView> keys;
  for (std::size_t i = 0; i < fates.size(); ++i) {
    if (fates[i] != std::to_underlying(Fate::evicted)) continue;
    if (has_redis_heads(*bucket)) {
      keys.push_back(BytesView(removal.sort_keys[i]).substr(redis::head_prefix_bytes));
    } else if (const wire::Key name = name_in(removal.stored_key); name.sort_key.empty()) {
      keys.push_back(name.partition_key);
    }
  }
  listener_(removal.bucket, keys);
}

Bytes context_to_remove(BytesView key, const Record& record, const Bucket& bucket,
                        bool has_expired) {
  if (bucket.resolver != Resolver::lww || (!has_expired && bucket.eviction == Eviction::lru)) {
    return coordinator::context_of(key, record);
  }
  return encode_context(
      key, {.seen = without_traces(record.context), .greatest = greatest_timestamp(record)});
}

}  // namespace coterie::eviction
