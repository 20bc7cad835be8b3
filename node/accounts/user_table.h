#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "node/accounts/user.h"

namespace coterie::accounts {

/// The content of the system bucket.
struct UserTable {
  std::map<std::string, User, std::less<>> users = {};
  /// The buckets that any node has served as Redis databases. In a linearizable one, a partition
  /// key holds Redis keys with any prefix, so it does not show who may use the records.
  std::set<std::string, std::less<>> redis_buckets = {};

  /// Returns null if there is no such user.
  [[nodiscard]] const User* find(std::string_view name) const;
  bool operator==(const UserTable&) const = default;
};

/// A change of the table.
struct Edit {
  /// Runs again on the newer table if another node has changed it meanwhile.
  std::function<Result<void>(UserTable&)> apply;
  bool may_remove_last_administrator = false;
};

/// Returns the changed table, or an error if the edit fails or breaks a rule or a limit.
[[nodiscard]] Result<UserTable> edited(const UserTable& before, const Edit& edit);

/// docs/storage-formats.md describes the format.
[[nodiscard]] Bytes encode(const UserTable& table);
/// Errors: corrupt, unsupported_version.
[[nodiscard]] Result<UserTable> decode_user_table(BytesView bytes);

}  // namespace coterie::accounts
