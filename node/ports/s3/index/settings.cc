#include <algorithm>

#include "node/ports/s3/index/serve.h"

namespace coterie::s3 {

Outcome<ReplyTo<ReadBucket>> serve(Index& index, const ReadBucket& call) {
  if (!call.setting) return {{index.head(), {}}};
  return {{index.head(), index.get<Bytes>(Kind::setting, encoded(*call.setting)).value_or("")}};
}

Outcome<Done> serve(Index& index, const WriteSetting& call) {
  const Bytes name = encoded(call.setting);
  call.document.empty() ? index.remove(Kind::setting, name)
                        : index.put(Kind::setting, name, call.document);
  if (call.setting != Setting::lifecycle) return {};
  call.rules.empty() ? index.remove(Kind::rules, {}) : index.put(Kind::rules, {}, call.rules);
  index.head().rules_revision = call.rules.empty() ? 0 : index.draft().next_revision();
  return {};
}

Outcome<Done> serve(Index& index, const Authorize& /*call*/) {
  const Head& head = index.head();
  const Asker asker = index.asker().value_or(Asker());
  const bool may_allow =
      asker.sender.user.empty() ? head.exposure().by_policy : head.features.has_policy;
  if (asker.action != Action::none || may_allow || head.features.is_writable) return {};
  return refusal(Fault::access_denied);
}

Outcome<Done> serve(Index& index, const SetPublic& call) {
  if (auto fine = call.is_public ? check_public_acl(index, {}) : Outcome<void>(); !fine)
    return std::unexpected(fine.error());
  if (call.is_writable && !index.upgrade()) return needs_upgrade();
  index.head().is_public = call.is_public;
  index.head().features.is_writable = call.is_writable;
  return {};
}

void store_policy(Index& index, const WritePolicy& policy) {
  Features& features = index.head().features;
  features.has_policy = !policy.statements.empty();
  features.has_public_policy = std::ranges::any_of(policy.statements, is_public);
  features.has_policy ? index.put(Kind::rules, policy_name, policy.statements)
                      : index.remove(Kind::rules, policy_name);
  (void)serve(index, WriteSetting{Setting::policy, policy.document});
}

Outcome<Done> serve(Index& index, const WritePolicy& call) {
  const Features& features = index.head().features;
  if (call.statements.empty()) {
    // Users delete a public policy to make the bucket private. So also reset a public ACL.
    const bool shows_public = !features.has_policy || features.has_public_policy;
    if (shows_public && index.head().exposure().by_acl) (void)serve(index, SetPublic{});
    if (!features.has_policy) return {};
  }
  if (index.head().block().refuses_policy && std::ranges::any_of(call.statements, is_public)) {
    return blocked("BlockPublicPolicy");
  }
  if (!index.upgrade()) return needs_upgrade();
  store_policy(index, call);
  return {};
}

Outcome<Done> serve(Index& index, const SetAccessBlock& call) {
  if (!index.upgrade()) return needs_upgrade();
  index.head().features.may_publish = true;
  index.head().features.block = call.block;
  return {};
}

Outcome<Done> serve(Index& index, const SetVersioning& call) {
  if (call.versioning != Versioning::enabled && index.head().features.locking) {
    return refusal(Fault::invalid_bucket_state,
                   "the bucket has an object lock, so its versions cannot be suspended");
  }
  if (!index.upgrade()) return needs_upgrade();
  index.head().features.versioning = call.versioning;
  if (index.get<Bytes>(Kind::setting, encoded(Setting::lifecycle)) != call.lifecycle.document)
    return {};
  return serve(index, call.lifecycle);
}

Outcome<Done> serve(Index& index, const SetLocking& call) {
  if (index.head().features.versioning != Versioning::enabled) {
    return refusal(Fault::invalid_bucket_state,
                   "an object lock needs versions; enable them with PutBucketVersioning");
  }
  index.head().features.locking = call.locking;
  return {};
}

Result<Bytes> serve_limit(Index& index, BytesView arguments) {
  if (!index.is_open()) return fail(ErrorCode::not_found, "the S3 bucket does not exist");
  index.head().features.max_bytes = ByteReader(arguments).varint();
  if (index.head().features.max_bytes != 0) (void)index.upgrade();
  return Bytes();
}

}  // namespace coterie::s3
