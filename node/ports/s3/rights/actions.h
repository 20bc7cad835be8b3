#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace coterie::s3 {

/// The role of a grant. Each one includes those before it.
enum class Role : std::uint8_t {
  sees,  ///< any role for any part of the bucket
  read,
  write,
  admin,
};

/// The ACL of a bucket. Each one includes those before it.
enum class Acl : std::uint8_t { none, public_read, public_read_write };

/// What a policy can allow or deny. The numbers are stored, so add new actions at the end.
/// Up to `delete_version`, they come in pairs, on which on_version() relies.
enum class Action : std::uint8_t {
  none,  ///< the handler checks the rights
  get_object,
  get_object_version,
  get_attributes,
  get_version_attributes,
  get_tags,
  get_version_tags,
  put_tags,
  put_version_tags,
  delete_tags,
  delete_version_tags,
  get_object_acl,
  get_version_acl,
  put_object_acl,
  put_version_acl,
  delete_object,
  delete_version,
  put_object,
  abort_multipart,
  list_parts,
  get_retention,
  put_retention,
  get_legal_hold,
  put_legal_hold,
  bypass_governance,
  list_objects,
  list_versions,
  list_multiparts,
  get_location,
  delete_bucket,
  get_bucket_acl,
  put_bucket_acl,
  get_cors,
  put_cors,
  get_lifecycle,
  put_lifecycle,
  get_bucket_tags,
  put_bucket_tags,
  get_policy,
  put_policy,
  delete_policy,
  get_policy_status,
  get_access_block,
  put_access_block,
  get_versioning,
  put_versioning,
  get_locking,
  put_locking,
  get_encryption,
  put_encryption,
};

/// The resource of an action in a policy.
enum class Resource : std::uint8_t {
  object,
  listing,  ///< the bucket; but a grant for the prefix of the listing is enough
  bucket,
};

struct ActionFacts {
  std::string_view name;  ///< in a policy, without "s3:"
  Resource resource = Resource::bucket;
  Role role = Role::admin;
  Acl acl = Acl::none;  ///< the ACL that allows the action to anybody, if there is one
};

/// Returns the facts of all actions, by their numbers.
[[nodiscard]] std::span<const ActionFacts> all_actions();
/// An action of a later release gets the facts of Action::none.
[[nodiscard]] const ActionFacts& facts_of(Action action);
/// Returns the action that a request with a version's id needs in place of `action`.
[[nodiscard]] Action on_version(Action action);

}  // namespace coterie::s3
