#include "node/s3/server/caller.h"

#include <algorithm>
#include <utility>

namespace coterie::s3 {

using accounts::Role;
using accounts::Scope;
using accounts::User;

Outcome<void> Caller::may(Role role, std::string_view bucket, BytesView name) const {
  if (user == nullptr) return refusal(Fault::access_denied, "the request must be signed");
  const accounts::Need need{role, Scope::bucket, bucket, name};
  if (user->may(need)) return {};
  if (user->name.empty()) {
    return refusal(Fault::access_denied, "without accounts, a web page may use only objects");
  }
  std::string message = lacks(*user, need).message;
  for (const auto& grant : user->grants) {
    if (!grant.covers({role, Scope::bucket, bucket, grant.prefix})) continue;
    message += "; the user has this role for names that begin with \"" + grant.prefix + '"';
  }
  return refusal(Fault::access_denied, std::move(message));
}

bool Caller::sees(std::string_view bucket) const {
  return user != nullptr && std::ranges::any_of(user->grants, [bucket](const auto& grant) {
           return grant.covers({Role::read, Scope::bucket, bucket, grant.prefix});
         });
}

Outcome<Caller> identify(accounts::Accounts& accounts, const accounts::Origin& origin,
                         const Claim& claim) {
  if (accounts.mode() == AccountsMode::off) {
    return Caller{
        std::make_shared<const User>(User{.name = "", .grants = {{.role = Role::admin}}})};
  }
  const auto table = accounts.table();
  if (table == nullptr) return std::unexpected(failure_of(accounts::users_unknown()));
  const auto refuse = [&](Fault fault, const std::string& user) {
    accounts.audit().record_limited({.event = "log_in",
                                     .user = user,
                                     .origin = origin,
                                     .details = {{"with", "access key"}},
                                     .result = std::string(name(ErrorCode::unauthenticated))});
    return refusal(fault);
  };
  for (const auto& [name, user] : table->users) {
    const auto key =
        std::ranges::find(user.access_keys, claim.access_key, &accounts::AccessKey::id);
    if (key == user.access_keys.end()) continue;
    if (!user.is_enabled) return refuse(Fault::invalid_access_key, name);
    auto signer = claim.verify(key->secret);
    if (!signer) return refuse(Fault::signature_mismatch, name);
    return Caller{std::shared_ptr<const User>(table, &user), std::move(signer)};
  }
  return refuse(Fault::invalid_access_key, "");
}

Caller confined_to(std::string bucket) {
  return {std::make_shared<const User>(
      User{.name = "", .grants = {{Role::write, Scope::bucket, std::move(bucket)}}})};
}

}  // namespace coterie::s3
