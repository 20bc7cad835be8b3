#include <algorithm>
#include <string>
#include <utility>

#include "node/ports/s3/documents/attributes.h"
#include "node/ports/s3/documents/encryption.h"
#include "node/ports/s3/handlers/handlers.h"
#include "node/ports/s3/rights/policy.h"
#include "node/ports/s3/server/members.h"

namespace coterie::s3 {
namespace {

constexpr std::pair<std::string_view, bool AccessBlock::*> block_settings[] = {
    {"BlockPublicAcls", &AccessBlock::refuses_acls},
    {"IgnorePublicAcls", &AccessBlock::ignores_acls},
    {"BlockPublicPolicy", &AccessBlock::refuses_policy},
    {"RestrictPublicBuckets", &AccessBlock::ignores_policy},
};

/// A mistyped name would deny nothing, or give the rights to a later user with that name.
Outcome<void> check_users(const Context& context, const std::vector<Statement>& policy) {
  const auto table = context.accounts.table();
  for (std::size_t i = 0; i < policy.size(); ++i) {
    const Statement& statement = policy[i];
    for (const std::string& user : statement.users) {
      if (table != nullptr && table->users.contains(user)) continue;
      return refusal(Fault::malformed_policy, place_of(statement, i) +
                                                  ": in Principal: there is no user \"" + user +
                                                  "\"; see `cluster-admin user list`");
    }
  }
  return {};
}

/// An older node does not tell the index of this header, so it would misjudge such a condition.
Outcome<void> check_keys(const Context& context, const std::vector<Statement>& policy) {
  const std::string key = "s3:" + std::string(encryption_header);
  for (const Statement& statement : policy) {
    if (std::ranges::count(statement.conditions, key, &PolicyCondition::key) > 0)
      return check_is_upgraded(context.opener.view(), "the condition on " + key);
  }
  return {};
}

}  // namespace

void get_bucket_acl(Exchange& exchange) {
  exchange.call(ReadBucket{}, [&exchange](const ReplyTo<ReadBucket>& bucket) {
    XmlWriter xml = acl_document(bucket.first.exposure().by_acl ? bucket.first.acl() : Acl::none);
    exchange.respond(xml);
  });
}

void put_bucket_acl(Exchange& exchange) {
  const auto acl = acl_of(exchange.request(), exchange.document());
  if (!exchange.accepts(acl)) return;
  if (!exchange.request().has_header("x-amz-acl") && !*acl) {
    return exchange.refuse({Fault::malformed_xml, "the request has no ACL"});
  }
  exchange.note_acl(acl->value_or(Acl::none));
  exchange.call(SetPublic{*acl >= Acl::public_read, *acl == Acl::public_read_write},
                [&exchange](Done) { exchange.respond({}); });
}

// `mc anonymous get` asks only for the policy, and must not call a public bucket private.
void get_policy(Exchange& exchange) {
  exchange.call(ReadBucket{Setting::policy}, [&exchange](ReplyTo<ReadBucket> bucket) {
    auto& [head, policy] = bucket;
    if (policy.empty() && head.exposure().by_acl)
      policy = policy_like(head.acl(), exchange.bucket_name());
    if (policy.empty()) return exchange.refuse({Fault::no_such_policy});
    exchange.respond(
        {.headers = {{"Content-Type", "application/json"}}, .body = std::move(policy)});
  });
}

void put_policy(Exchange& exchange) {
  Bytes& text = exchange.document().text;
  auto policy = read_policy(text, exchange.bucket_name());
  if (!exchange.accepts(policy) || !exchange.accepts(check_users(exchange.context(), *policy)))
    return;
  if (!exchange.accepts(check_keys(exchange.context(), *policy))) return;
  exchange.call(WritePolicy{std::move(text), *std::move(policy)},
                [&exchange](Done) { exchange.respond({.status = 204}); });
}

void delete_policy(Exchange& exchange) {
  exchange.call(WritePolicy{}, [&exchange](Done) { exchange.respond({.status = 204}); });
}

void get_policy_status(Exchange& exchange) {
  exchange.call(ReadBucket{}, [&exchange](const ReplyTo<ReadBucket>& bucket) {
    XmlWriter xml("PolicyStatus");
    exchange.respond(xml.add_flag("IsPublic", bucket.first.exposure().is_public()));
  });
}

void get_access_block(Exchange& exchange) {
  exchange.call(ReadBucket{}, [&exchange](const ReplyTo<ReadBucket>& bucket) {
    const auto& block = bucket.first.features.block;
    if (!block) return exchange.refuse({Fault::no_such_access_block});
    XmlWriter xml("PublicAccessBlockConfiguration");
    for (const auto& [name, setting] : block_settings) xml.add_flag(name, *block.*setting);
    exchange.respond(xml);
  });
}

void put_access_block(Exchange& exchange) {
  AccessBlock block;
  std::size_t known = 0;
  for (const auto& [name, setting] : block_settings) {
    const std::string text = lower_case(exchange.document().text_of(name));
    block.*setting = text == "true";
    if (text == "true" || text == "false") ++known;
  }
  if (exchange.document().name.empty() || known != exchange.document().children.size()) {
    return exchange.refuse(
        {Fault::malformed_xml, "the block has four settings, each true or false"});
  }
  exchange.call(SetAccessBlock{block}, [&exchange](Done) { exchange.respond({}); });
}

void delete_access_block(Exchange& exchange) {
  exchange.call(SetAccessBlock{}, [&exchange](Done) { exchange.respond({.status = 204}); });
}

}  // namespace coterie::s3
