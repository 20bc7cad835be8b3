#include "node/replica/purge.h"

#include <algorithm>

#include "base/limits.h"
#include "node/replica/register_votes.h"
#include "storage/records/versions.h"

namespace coterie::replica {
std::optional<wire::Purging> purgeable(const Record& record, Resolver resolver, WallTime now) {
  const auto long_ago =
      static_cast<std::uint64_t>((now - limits::expired_before_purge).time_since_epoch().count());
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  const bool shows_nothing = std::ranges::all_of(record.siblings, [&](const Sibling& sibling) {
    // Until this node's clock has reached the delete, only the tombstone stops a late put.
    const bool is_removed =
        resolver == Resolver::lww && sibling.is_delete && sibling.timestamp.wall_ms() <= now_ms;
    return is_removed || (sibling.expires_ms != 0 && sibling.expires_ms < long_ago);
  });
  if (shows_nothing) {
    if (!record.optional_fields.empty()) return std::nullopt;
    return wire::Purging::erase;
  }
  const auto dead = record.context.size() - trimmed(record).context.size();
  if (dead > limits::dead_actors_a_record) return wire::Purging::trim;
  return std::nullopt;
}

std::optional<wire::Purging> purgeable(const Register& value, Generation generation, WallTime now,
                                       std::uint64_t revision_base) {
  return may_erase(value, generation, now, revision_base) ? std::optional(wire::Purging::erase)
                                                          : std::nullopt;
}

Result<Purged> purge(const wire::PurgeEntry& entry, std::optional<BytesView> local,
                     Resolver resolver, WallTime now, Generation generation,
                     std::uint64_t revision_base) {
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
  if (digest(*record) != entry.digest) return Purged{};
  if (purgeable(*record, resolver, now) != entry.what) return Purged{};
  Purged out{.old_leaf_hash = leaf_hash(entry.key, entry.digest)};
  if (entry.what == wire::Purging::erase) {
    out.outcome = PurgeOutcome::erase;
    return out;
  }
  const Record kept = trimmed(*record);
  out.outcome = PurgeOutcome::rewrite;
  out.record = encode_record(entry.key, kept);
  out.new_leaf_hash = leaf_hash(entry.key, digest(kept));
  return out;
}

}  // namespace coterie::replica
