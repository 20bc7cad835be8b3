#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "node/ports/s3/formats/fault.h"
#include "node/ports/s3/formats/text.h"
#include "node/ports/s3/rights/actions.h"
#include "node/ports/s3/rights/statement.h"

namespace coterie::s3 {

/// The ACL of an object. The index stores these values as numbers, so do not reorder them.
enum class Visibility : std::uint8_t {
  like_bucket,
  hidden,     ///< no ACL of the bucket opens it
  shown,      ///< got public-read in a public bucket; it is public only as long as the bucket is
  published,  ///< got public-read in a private bucket
};

/// Who sends a request, and what the conditions of a policy can ask about it.
struct Sender {
  std::string user = {};  ///< empty without a signature, and without accounts
  std::vector<std::pair<Role, std::string>> grants = {};  ///< for this bucket, with their prefixes
  Pairs facts = {};                                       ///< by the key of a condition

  static auto fields(auto& self) { return std::tie(self.user, self.grants, self.facts); }
};

/// The block on public access, with the four settings of Amazon.
struct AccessBlock {
  bool refuses_acls = false;
  bool ignores_acls = false;
  bool refuses_policy = false;
  bool ignores_policy = false;  ///< applies only to the statements that are public

  bool operator==(const AccessBlock&) const = default;
  static auto fields(auto& self) {
    return std::tie(self.refuses_acls, self.ignores_acls, self.refuses_policy, self.ignores_policy);
  }
};

struct BucketRights {
  Acl acl = Acl::none;
  AccessBlock block = {};
  std::span<const Statement> policy = {};
};

struct Wish {
  Action action = Action::none;
  std::string_view name = {};  ///< of the object, or the prefix of a listing
  Visibility visibility = Visibility::like_bucket;
};

/// Returns true if no policy can allow the action to the sender. Only a user can be allowed what
/// needs the role `admin`. Otherwise `s3:*` for anybody would let anybody replace the policy.
[[nodiscard]] bool is_beyond_policy(const Sender& sender, Action action);
/// Decides whether the sender may do an action. If a policy denies the action, it is refused.
/// Otherwise it is allowed if a grant, the policy or an ACL allows it.
[[nodiscard]] Outcome<void> decide(const Sender& sender, const Wish& wish,
                                   const BucketRights& bucket);
/// Returns true if decide() has refused only because nothing allows the wish. Such a refusal has no
/// message yet.
[[nodiscard]] inline bool lacks_only_grant(const Failure& failure) {
  return failure.fault == Fault::access_denied && failure.message.empty();
}

/// Returns true if the statement may allow something to a request without a signature.
[[nodiscard]] bool is_public(const Statement& statement);
/// In `pattern`, `*` stands for any text, and `?` for one character.
[[nodiscard]] bool is_like(std::string_view text, std::string_view pattern);

}  // namespace coterie::s3
