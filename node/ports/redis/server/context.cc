#include "node/ports/redis/server/context.h"

#include <algorithm>

#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "node/service/evictions.h"
#include "redis_formats/error_words.h"
#include "redis_formats/partition_key.h"
#include "ring/bucket_kinds.h"

namespace coterie::redis {
namespace {

/// After TRYAGAIN, a cluster client asks the same node again. After CLUSTERDOWN, it would search
/// for other nodes, which have the same limit.
constexpr BytesView rate_limit_words = "TRYAGAIN rate limit reached, retry in ";

constexpr BytesView still_loading =
    "LOADING this node has yet to find out how the keys of the database are laid out; if this "
    "does not end, see cluster-admin status";

Database database_in(const Epoch& epoch, const Bucket& bucket, KeyLayout layout) {
  return {.bucket = bucket.id,
          .is_linearizable = bucket.is_linearizable(),
          .is_atomic = layout == KeyLayout::atomic,
          .is_merging = bucket.is_merging(),
          .may_spread = epoch.contents().has_transactions && bucket.is_linearizable() &&
                        layout != KeyLayout::atomic,
          .has_large_changes = epoch.contents().has_large_changes,
          .write_bytes_most = service::evicts(bucket) ? bucket.max_bytes / 50 : UINT64_MAX};
}

/// Returns the bucket that this node's file names for a number that no bucket has in the epoch.
Refusable<const Bucket*> bucket_in_file(const Context& context, std::size_t number) {
  const Config& config = context.config;
  if (number >= config.redis.databases.size()) {
    return std::unexpected(
        "ERR DB index is out of range; add a bucket to the setting redis.databases, or run: "
        "cluster-admin bucket set NAME --redis-database NUMBER");
  }
  const std::string& name = config.redis.databases[number];
  const auto refuse = [&](const Bytes& why) {
    return std::unexpected("ERR database " + std::to_string(number) + " is the bucket \"" + name +
                           "\" (setting redis.databases), " + why);
  };
  const Bucket* bucket = context.view().epoch->bucket(name);
  if (bucket == nullptr || bucket->is_system()) {
    return refuse(Bytes(error_words::no_bucket) + "; create it with: cluster-admin --node " +
                  announced(config).admin.text() + " bucket create " + name +
                  " --kind linearizable");
  }
  if (bucket->database_number) {
    return refuse(Bytes(error_words::other_number) + " " +
                  std::to_string(*bucket->database_number) +
                  "; select that database, and correct the setting");
  }
  if (!bucket->is_linearizable() && std::ranges::count(config.redis.atomic, name) > 0) {
    return refuse("which is eventual; remove it from the setting redis.atomic");
  }
  if (bucket->is_linearizable() && !bucket->indexes.empty()) {
    return refuse("which is linearizable and has indexes; name another bucket, or drop them");
  }
  if (!bucket->can_be_database()) {
    return refuse(
        "which keeps siblings; name a linearizable bucket, or one with the resolver lww or merge");
  }
  return bucket;
}

}  // namespace

Bytes Database::partition_key(BytesView key) const {
  if (!is_linearizable) return Bytes(key);
  return is_atomic ? Bytes(atomic_partition_key) : partition_key_of(key);
}

bool Database::are_together(BytesView key, BytesView other) const {
  return is_linearizable && (is_atomic || tag_of(key) == tag_of(other));
}

Refusable<Database> Context::database(std::size_t number) const {
  const Bucket* bucket = bucket_of_database(view().epoch->buckets(), number);
  if (bucket != nullptr && bucket->is_settled_database()) {
    return database_in(*view().epoch, *bucket, bucket->key_layout);
  }
  if (bucket == nullptr) {
    const auto named = bucket_in_file(*this, number);
    if (!named) return std::unexpected(named.error());
    bucket = *named;
  }
  const auto choice = interim_choice(bucket->id);
  if (choice && choice->state == Choice::State::refused) {
    return std::unexpected("ERR database " + std::to_string(number) +
                           " is not served, because the stored keys do not show which settings "
                           "are right: " +
                           choice->dispute);
  }
  if (!choice || choice->state != Choice::State::made || choice->number != number) {
    return std::unexpected(Bytes(still_loading));
  }
  return database_in(*view().epoch, *bucket, choice->layout);
}

bool Context::is_loading(std::size_t number) const {
  const auto found = database(number);
  if (!found) return found.error() == still_loading;
  if (found->may_spread || found->is_atomic || !found->is_linearizable) return false;
  // The epoch that allows transactions is on its way if all members know them.
  const RingView& ring = view();
  return all_members_know(ring.epoch->members(), ring, wire::transactions_feature);
}

std::vector<std::string> Context::database_names() const {
  const Epoch& epoch = *view().epoch;
  std::vector<std::string> out = config.redis.databases;
  // The file counts only for buckets and numbers of which the epoch says nothing.
  for (std::string& name : out) {
    const Bucket* bucket = epoch.bucket(name);
    if (bucket != nullptr && bucket->database_number) name.clear();
  }
  for (const Bucket& bucket : epoch.buckets()) {
    if (!bucket.database_number || bucket.is_staging()) continue;
    out.resize(std::max<std::size_t>(out.size(), *bucket.database_number + 1));
    out[*bucket.database_number] = bucket.name;
  }
  return out;
}

bool is_outage(BytesView reply) {
  if (!reply.starts_with('-')) return false;
  reply.remove_prefix(1);
  return reply.starts_with("CLUSTERDOWN") || reply.starts_with("TRYAGAIN") ||
         reply.starts_with("LOADING") || reply.starts_with(error_words::in_doubt);
}

Bytes error_behind(BytesView reply) {
  const Bytes words = " the command was not executed, because another one of its pipeline ";
  if (!reply.starts_with('-' + Bytes(rate_limit_words))) {
    return "CLUSTERDOWN" + words + "failed at the owners";
  }
  return Bytes(reply.substr(1, reply.find(':'))) + words + "was refused";
}

Bytes error_prefix(const Error& error) {
  if (error.code != ErrorCode::overloaded || error.reason != ErrorReason::rate_limited) {
    return retryable(error.code) ? "CLUSTERDOWN" : "ERR";
  }
  return Bytes(rate_limit_words) + std::to_string(std::max(error.retry_after_ms, 1U)) + " ms:";
}

Bytes error_reply(const Error& error) {
  // Redis Cluster clients retry a command after CLUSTERDOWN or TRYAGAIN, so use these errors only
  // if the command certainly had no effect.
  if (executed(error.code) == Executed::unknown) {
    return error_reply(Bytes(error_words::in_doubt) + " have been executed: " + error.message);
  }
  if (is_bucket_full(error)) {
    return error_reply("OOM command not allowed when used memory > 'maxmemory': " + error.message);
  }
  if (error.reason == ErrorReason::rate_limited) {
    return error_reply(error_prefix(error) + " " + error.message);
  }
  switch (error.code) {
    case ErrorCode::unavailable:
      return error_reply("CLUSTERDOWN " + error.message);
    case ErrorCode::read_only:
      return error_reply("OOM command not allowed when the disk is full: " + error.message);
    case ErrorCode::overloaded:
    case ErrorCode::expired:
      return error_reply("TRYAGAIN " + error.message);
    default:
      return error_reply("ERR " + error.message);
  }
}

}  // namespace coterie::redis
