#include "node/accounts/user.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/limits/account_limits.h"
#include "base/limits/s3_limits.h"
#include "base/text/name_rules.h"

namespace coterie::accounts {
namespace {

/// Returns why the grant is invalid, or an empty string if it is valid.
std::string fault_of(const Grant& grant) {
  if (grant.role > Role::admin || grant.scope > Scope::channels) return "the role is unknown";
  if (grant.bucket.empty() == (grant.scope == Scope::bucket) ||
      grant.bucket.size() > limits::bucket_name_bytes ||
      !std::ranges::all_of(grant.bucket, [](char c) { return c > ' ' && c <= '~'; })) {
    return "no bucket can have this name";
  }
  if (grant.prefix.size() > limits::key_bytes) {
    return "a prefix may have " + std::to_string(limits::key_bytes) + " bytes";
  }
  if (grant.role == Role::monitor && (grant.scope != Scope::cluster || !grant.prefix.empty())) {
    return "the role monitor is for the whole cluster";
  }
  if (grant.role == Role::admin && (grant.scope == Scope::channels || !grant.prefix.empty())) {
    return "the role admin is for the whole cluster or for a whole bucket";
  }
  return {};
}

}  // namespace

bool Grant::covers(const Need& need) const {
  if (role == Role::admin && scope == Scope::cluster) return true;
  if (need.role == Role::monitor) return role == Role::monitor || role == Role::admin;
  if (role < need.role || !need.key.starts_with(prefix)) return false;
  if (scope == Scope::cluster) return need.scope != Scope::channels;
  return scope == need.scope && bucket == need.bucket;
}

bool User::may(const Need& need) const {
  return std::ranges::any_of(grants, [&](const Grant& grant) { return grant.covers(need); });
}

bool User::may_as_much_as(const User& other) const {
  return grants == other.grants || std::ranges::all_of(other.grants, [this](const Grant& grant) {
           return may({grant.role, grant.scope, grant.bucket, grant.prefix});
         });
}

void User::add(const Grant& grant) {
  if (std::ranges::count(grants, grant) == 0) grants.push_back(grant);
}

Result<void> check_user(const User& user) {
  const auto wrong = [](std::string why) {
    return fail(ErrorCode::invalid_argument, std::move(why));
  };
  if (!is_user_name(user.name)) {
    return wrong("a user's name has 1 to " + std::to_string(limits::user_name_bytes) +
                 " letters, digits or . _ - @, and begins with a letter or digit");
  }
  if (user.password_hashes.size() > limits::passwords_a_user) {
    return wrong("a user may have " + std::to_string(limits::passwords_a_user) + " passwords");
  }
  if (user.grants.size() > limits::grants_a_user) {
    return wrong("a user may have " + std::to_string(limits::grants_a_user) + " grants");
  }
  if (user.access_keys.size() > limits::access_keys_a_user) {
    return wrong("a user may have " + std::to_string(limits::access_keys_a_user) + " access keys");
  }
  for (const Grant& grant : user.grants) {
    if (auto fault = fault_of(grant); !fault.empty()) return wrong(std::move(fault));
  }
  return {};
}

Error lacks(const User& user, const Need& need) {
  std::string text = "the user " + user.name + " lacks the role ";
  text += role_names[std::to_underlying(need.role)];
  if (need.scope == Scope::bucket) {
    text += need.key.empty() ? " for the whole bucket " : " for this key in the bucket ";
    text += need.bucket;
  }
  return {.code = ErrorCode::forbidden,
          .message = text + "; an administrator can give it with `cluster-admin user grant`"};
}

}  // namespace coterie::accounts
