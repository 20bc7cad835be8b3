#include "node/ports/s3/rights/actions.h"

#include <iterator>
#include <utility>

namespace coterie::s3 {
namespace {
namespace action_table {

using enum Acl;
using enum Resource;
using enum Role;

// No ACL opens old versions, because they are what somebody has deleted or replaced.
constexpr ActionFacts rows[] = {
    {},
    {"GetObject", object, read, public_read},
    {"GetObjectVersion", object, read},
    {"GetObjectAttributes", object, read, public_read},
    {"GetObjectVersionAttributes", object, read},
    {"GetObjectTagging", object, read},
    {"GetObjectVersionTagging", object, read},
    {"PutObjectTagging", object, write, public_read_write},
    {"PutObjectVersionTagging", object, write},
    {"DeleteObjectTagging", object, write},
    {"DeleteObjectVersionTagging", object, write},
    {"GetObjectAcl", object, read},
    {"GetObjectVersionAcl", object, read},
    {"PutObjectAcl", object, write},
    {"PutObjectVersionAcl", object, write},
    {"DeleteObject", object, write, public_read_write},
    {"DeleteObjectVersion", object, write},
    {"PutObject", object, write, public_read_write},
    {"AbortMultipartUpload", object, write, public_read_write},
    {"ListMultipartUploadParts", object, read, public_read_write},
    {"GetObjectRetention", object, read},
    {"PutObjectRetention", object, write},
    {"GetObjectLegalHold", object, read},
    {"PutObjectLegalHold", object, admin},
    {"BypassGovernanceRetention", object, admin},
    {"ListBucket", listing, read, public_read},
    {"ListBucketVersions", listing, read},
    {"ListBucketMultipartUploads", listing, read},
    {"GetBucketLocation", bucket, sees},
    {"DeleteBucket", bucket, admin},
    {"GetBucketAcl", bucket, sees},
    {"PutBucketAcl", bucket, admin},
    {"GetBucketCORS", bucket, sees},
    {"PutBucketCORS", bucket, admin},
    {"GetLifecycleConfiguration", bucket, read},
    {"PutLifecycleConfiguration", bucket, admin},
    {"GetBucketTagging", bucket, sees},
    {"PutBucketTagging", bucket, admin},
    {"GetBucketPolicy", bucket, sees},
    {"PutBucketPolicy", bucket, admin},
    {"DeleteBucketPolicy", bucket, admin},
    {"GetBucketPolicyStatus", bucket, sees},
    {"GetBucketPublicAccessBlock", bucket, sees},
    {"PutBucketPublicAccessBlock", bucket, admin},
    {"GetBucketVersioning", bucket, sees},
    {"PutBucketVersioning", bucket, admin},
    {"GetBucketObjectLockConfiguration", bucket, sees},
    {"PutBucketObjectLockConfiguration", bucket, admin},
    {"GetEncryptionConfiguration", bucket, sees},
    {"PutEncryptionConfiguration", bucket, admin},
};
static_assert(std::size(rows) == std::to_underlying(Action::put_encryption) + 1);
static_assert(std::size(rows) <= 64, "a statement has one bit for each action");

}  // namespace action_table
}  // namespace

std::span<const ActionFacts> all_actions() {
  return action_table::rows;
}

const ActionFacts& facts_of(Action action) {
  const std::size_t number = std::to_underlying(action);
  return all_actions()[number < all_actions().size() ? number : 0];
}

Action on_version(Action action) {
  const auto number = std::to_underlying(action);
  const bool has_twin = action <= Action::delete_object && number % 2 == 1;
  return has_twin ? static_cast<Action>(number + 1) : action;
}

}  // namespace coterie::s3
