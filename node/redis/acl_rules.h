#pragma once

#include <span>
#include <string>

#include "node/accounts/user.h"

/// Translates between the rules of Redis' command ACL and grants. `databases` are the buckets of
/// the setting redis.databases.
namespace coterie::redis {

/// Applies the rules of ACL SETUSER. It refuses a rule that grants cannot express. It hashes
/// passwords, so no event loop may call it.
[[nodiscard]] Result<void> apply_acl_rules(accounts::User& user, std::span<const Bytes> rules,
                                           std::span<const std::string> databases);

/// Each text holds rules with spaces between them.
struct AclRules {
  Bytes keys;
  Bytes channels;
  Bytes commands;
};
[[nodiscard]] AclRules acl_rules_of(const accounts::User& user,
                                    std::span<const std::string> databases);

}  // namespace coterie::redis
