#pragma once

#include <optional>

#include "node/accounts/user.h"
#include "node/accounts/visitor.h"
#include "ring/bucket.h"

/// The grants that a user needs for the stored records of a bucket.
namespace coterie::accounts {

/// Returns true if one partition key of the bucket holds Redis keys with any prefix.
[[nodiscard]] inline bool mixes_redis_keys(const Visitor& visitor, const Bucket& bucket) {
  return bucket.is_linearizable() &&
         (bucket.has_database_settings() || visitor.is_redis_bucket(bucket.name));
}

/// Returns why the user may not use a partition key. An empty key stands for the whole bucket.
[[nodiscard]] inline std::optional<Error> objection_to_use(const Visitor& visitor, const User& user,
                                                           Role role, const Bucket& bucket,
                                                           BytesView key) {
  Need need{role, Scope::bucket, bucket.name, mixes_redis_keys(visitor, bucket) ? "" : key};
  if (bucket.is_staging() || bucket.holds_files()) need = {};
  // The key of a cursor is the name of a bucket. A grant's prefix also matches longer names.
  if (bucket.name == cursor_bucket_name && user.may(need) &&
      !user.may({role, Scope::bucket, bucket.name})) {
    need = {Role::read, Scope::bucket, key};
  }
  return user.may(need) ? std::nullopt : std::optional(lacks(user, need));
}

}  // namespace coterie::accounts
