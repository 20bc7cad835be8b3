#pragma once

#include <span>
#include <string>

#include "node/accounts/user.h"

/// Translates between Redis ACL rules and grants. The parameter `databases` lists the names of the
/// buckets that are Redis databases.
namespace coterie::redis {

/// Applies the rules of ACL SETUSER to `user`. Fails if a rule cannot be expressed as grants. Do
/// not call this on an event loop, because hashing passwords is slow.
[[nodiscard]] Result<void> apply_acl_rules(accounts::User& user, std::span<const Bytes> rules,
                                           std::span<const std::string> databases);

/// A user's Redis ACL rules. Each field is a space-separated list.
struct AclRules {
  Bytes keys;
  Bytes channels;
  Bytes commands;
};
[[nodiscard]] AclRules acl_rules_of(const accounts::User& user,
                                    std::span<const std::string> databases);

}  // namespace coterie::redis
