#include "node/redis/server/context.h"

#include <algorithm>

#include "node/redis/formats/partition_key.h"

namespace coterie::redis {

Bytes Database::partition_key(BytesView key) const {
  if (!is_linearizable) return Bytes(key);
  return is_atomic ? Bytes(atomic_partition_key) : partition_key_of(key);
}

bool Database::are_together(BytesView key, BytesView other) const {
  return is_linearizable && (is_atomic || tag_of(key) == tag_of(other));
}

Refusable<Database> Context::database(std::size_t number) const {
  if (number >= config.redis.databases.size()) {
    return std::unexpected(
        "ERR DB index is out of range; add a bucket to the setting redis.databases");
  }
  const std::string& name = config.redis.databases[number];
  const auto refuse = [&](const Bytes& why) {
    return std::unexpected("ERR database " + std::to_string(number) + " is the bucket \"" + name +
                           "\" (setting redis.databases), which " + why);
  };
  const Bucket* bucket = view().epoch->bucket(name);
  if (bucket == nullptr || bucket->is_system()) {
    return refuse("does not exist; create it with: cluster-admin --node " +
                  announced(config).admin.text() + " bucket create " + name +
                  " --kind linearizable");
  }
  const bool is_atomic = std::ranges::count(config.redis.atomic, name) > 0;
  if (!bucket->is_linearizable()) {
    if (is_atomic) return refuse("is eventual; remove it from the setting redis.atomic");
    if (bucket->resolver != Resolver::lww) {
      return refuse("keeps siblings; name a linearizable bucket, or one with the resolver lww");
    }
  }
  return Database{
      .bucket = bucket->id, .is_linearizable = bucket->is_linearizable(), .is_atomic = is_atomic};
}

Bytes error_reply(BytesView text) {
  Reply reply(Version::resp2);
  reply.error(text);
  return reply.take();
}

Bytes error_reply(const Error& error) {
  // Redis Cluster clients retry a command after CLUSTERDOWN or TRYAGAIN, so use these errors only
  // if the command certainly had no effect.
  if (executed(error.code) == Executed::unknown) {
    return error_reply("ERR the command may or may not have been executed: " + error.message);
  }
  switch (error.code) {
    case ErrorCode::unavailable:
      return error_reply("CLUSTERDOWN " + error.message);
    case ErrorCode::overloaded:
    case ErrorCode::expired:
      return error_reply("TRYAGAIN " + error.message);
    default:
      return error_reply("ERR " + error.message);
  }
}

}  // namespace coterie::redis
