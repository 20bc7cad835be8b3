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
  /// The buckets that any node has served as Redis databases. They matter for grants that are
  /// limited to a key prefix. If such a bucket is linearizable, Redis keys with different prefixes
  /// can share a partition key, so checking the partition key's prefix is not enough.
  std::set<std::string, std::less<>> redis_buckets = {};

  /// Returns the user with this name, or null if there is none.
  [[nodiscard]] const User* find(std::string_view name) const;
  [[nodiscard]] bool has_access_keys() const;
  bool operator==(const UserTable&) const = default;
};

/// An update to the UserTable.
struct Edit {
  /// Modifies the table. This callback runs again, on the new table, if another node has modified
  /// the table concurrently.
  std::function<Result<void>(UserTable&)> apply;
  bool may_remove_last_administrator = false;
};

/// Applies `edit` to a copy of the user table. Returns an error if the edit fails, or if the result
/// is invalid or exceeds a limit. A user who loses a password also loses the key of the console.
[[nodiscard]] Result<UserTable> edited(const UserTable& before, const Edit& edit);

/// Encodes the user accounts for storage. docs/reference/storage-formats.md describes the format.
[[nodiscard]] Bytes encode(const UserTable& table);
/// Decodes the stored user accounts. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<UserTable> decode_user_table(BytesView bytes);

}  // namespace coterie::accounts
