#include "node/ports/s3/server/caller.h"

#include <algorithm>
#include <utility>

namespace coterie::s3 {

using accounts::Scope;
using accounts::User;

namespace {

accounts::Role account_role(Role role) {
  if (role == Role::admin) return accounts::Role::admin;
  return role == Role::write ? accounts::Role::write : accounts::Role::read;
}

}  // namespace

Sender Caller::sender_for(std::string_view bucket) const {
  if (user == nullptr) return {};
  Sender out{.user = user->name};
  for (const auto& grant : user->grants) {
    for (const Role role : {Role::admin, Role::write, Role::read}) {
      if (!grant.covers({account_role(role), Scope::bucket, bucket, grant.prefix})) continue;
      const bool covers_all = grant.covers({account_role(role), Scope::bucket, bucket});
      out.grants.emplace_back(role, covers_all ? "" : grant.prefix);
      break;
    }
  }
  return out;
}

Failure Caller::lack_of_grant(std::string_view bucket, const Wish& wish) const {
  if (user == nullptr) return {Fault::access_denied, "the request must be signed"};
  if (user->name.empty()) {
    return {Fault::access_denied, "without accounts, a web page may use only objects"};
  }
  const ActionFacts& facts = facts_of(wish.action);
  const accounts::Role role = account_role(facts.role);
  const BytesView name = facts.resource == Resource::bucket ? "" : wish.name;
  std::string message = lacks(*user, {role, Scope::bucket, bucket, name}).message;
  for (const auto& grant : user->grants) {
    if (!grant.covers({role, Scope::bucket, bucket, grant.prefix})) continue;
    message += "; the user has this role for names that begin with \"" + grant.prefix + '"';
  }
  return {Fault::access_denied, std::move(message)};
}

bool Caller::sees(std::string_view bucket) const {
  return decide(sender_for(bucket), {Action::get_location}, {}).has_value();
}

Outcome<Caller> identify(accounts::Accounts& accounts, const accounts::Origin& origin,
                         const Claim& claim, const std::function<std::string(BytesView)>& explain) {
  if (accounts.mode() == AccountsMode::off) {
    return Caller{std::make_shared<const User>(
        User{.name = "", .grants = {{.role = accounts::Role::admin}}})};
  }
  const auto table = accounts.table();
  if (table == nullptr) return std::unexpected(failure_of(accounts::users_unknown()));
  const auto refuse = [&](Fault fault, const std::string& user, std::string message = {}) {
    accounts.audit().record_limited({.event = "log_in",
                                     .user = user,
                                     .origin = origin,
                                     .details = {{"with", "access key"}},
                                     .result = std::string(name(ErrorCode::unauthenticated))});
    return std::unexpected(Failure{fault, std::move(message)});
  };
  for (const auto& [name, user] : table->users) {
    const auto key =
        std::ranges::find(user.access_keys, claim.access_key, &accounts::AccessKey::id);
    if (key == user.access_keys.end()) continue;
    if (!user.is_enabled) return refuse(Fault::invalid_access_key, name);
    auto signer = claim.verify(key->secret);
    if (!signer) return refuse(Fault::signature_mismatch, name, explain(key->secret));
    return Caller{std::shared_ptr<const User>(table, &user), std::move(signer)};
  }
  return refuse(Fault::invalid_access_key, "");
}

Caller confined_to(std::string bucket) {
  return {std::make_shared<const User>(
      User{.name = "", .grants = {{accounts::Role::write, Scope::bucket, std::move(bucket)}}})};
}

}  // namespace coterie::s3
