#include "node/ports/s3/server/operations.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/ports/s3/documents/encryption.h"
#include "node/ports/s3/handlers/handlers.h"

namespace coterie::s3 {
namespace {

template <auto Handle, auto Argument>
void with(Exchange& exchange) {
  Handle(exchange, Argument);
}

namespace table {

using enum Level;
using enum Needs;
using enum Setting;
using enum Trait;

// The first row that fits is taken.
// clang-format off
constexpr Operation rows[] = {
  {"ListBuckets", "GET", service, "", Action::none, slot, list_buckets},

  {"CreateBucket", "PUT", bucket, "", Action::none, document, create_bucket, audited},
  {"HeadBucket", "HEAD", bucket, "", Action::none, nothing, head_bucket},
  {"DeleteBucket", "DELETE", bucket, "", Action::delete_bucket, nothing, delete_bucket},
  {"GetBucketLocation", "GET", bucket, "location", Action::get_location, nothing, get_location},
  {"GetBucketAcl", "GET", bucket, "acl", Action::get_bucket_acl, nothing, get_bucket_acl},
  {"PutBucketAcl", "PUT", bucket, "acl", Action::put_bucket_acl, document, put_bucket_acl},
  {"GetBucketPolicy", "GET", bucket, "policy", Action::get_policy, slot, get_policy},
  {"PutBucketPolicy", "PUT", bucket, "policy", Action::put_policy, text, put_policy},
  {"DeleteBucketPolicy", "DELETE", bucket, "policy", Action::delete_policy, nothing, delete_policy},
  {"GetBucketPolicyStatus", "GET", bucket, "policyStatus", Action::get_policy_status, nothing,
   get_policy_status},
  {"GetPublicAccessBlock", "GET", bucket, "publicAccessBlock", Action::get_access_block, nothing,
   get_access_block},
  {"PutPublicAccessBlock", "PUT", bucket, "publicAccessBlock", Action::put_access_block, document,
   put_access_block},
  {"DeletePublicAccessBlock", "DELETE", bucket, "publicAccessBlock", Action::put_access_block,
   nothing, delete_access_block},
  {"GetBucketVersioning", "GET", bucket, "versioning", Action::get_versioning, nothing,
   get_versioning},
  {"PutBucketVersioning", "PUT", bucket, "versioning", Action::put_versioning, document,
   put_versioning},
  {"GetObjectLockConfiguration", "GET", bucket, "object-lock", Action::get_locking, nothing,
   get_locking},
  {"PutObjectLockConfiguration", "PUT", bucket, "object-lock", Action::put_locking, document,
   put_locking},
  {"GetBucketCors", "GET", bucket, "cors", Action::get_cors, slot, with<get_setting, cors>},
  {"PutBucketCors", "PUT", bucket, "cors", Action::put_cors, document, with<put_setting, cors>},
  {"DeleteBucketCors", "DELETE", bucket, "cors", Action::put_cors, nothing,
   with<delete_setting, cors>},
  {"GetBucketLifecycle", "GET", bucket, "lifecycle", Action::get_lifecycle, slot,
   with<get_setting, lifecycle>},
  {"PutBucketLifecycle", "PUT", bucket, "lifecycle", Action::put_lifecycle, document,
   with<put_setting, lifecycle>},
  {"DeleteBucketLifecycle", "DELETE", bucket, "lifecycle", Action::put_lifecycle, nothing,
   with<delete_setting, lifecycle>},
  {"GetBucketTagging", "GET", bucket, "tagging", Action::get_bucket_tags, slot,
   with<get_setting, tags>},
  {"PutBucketTagging", "PUT", bucket, "tagging", Action::put_bucket_tags, document,
   with<put_setting, tags>},
  {"DeleteBucketTagging", "DELETE", bucket, "tagging", Action::put_bucket_tags, nothing,
   with<delete_setting, tags>},
  {"GetBucketEncryption", "GET", bucket, "encryption", Action::get_encryption, slot,
   get_encryption},
  {"PutBucketEncryption", "PUT", bucket, "encryption", Action::put_encryption, document,
   put_encryption},
  {"DeleteBucketEncryption", "DELETE", bucket, "encryption", Action::put_encryption, nothing,
   with<delete_setting, encryption>},
  {"ListObjectsV2", "GET", bucket, "list-type", Action::list_objects, slot, list_objects_2},
  {"ListObjectVersions", "GET", bucket, "versions", Action::list_versions, slot, list_versions},
  {"ListMultipartUploads", "GET", bucket, "uploads", Action::list_multiparts, slot,
   list_multiparts},
  {"ListObjects", "GET", bucket, "", Action::list_objects, slot, list_objects},
  {"DeleteObjects", "POST", bucket, "delete", Action::none, document, delete_objects, batch},
  {"PostObject", "POST", bucket, "", Action::none, nothing, post_object},

  {"GetObject", "GET", object, "", Action::get_object, nothing, get_object, download},
  {"HeadObject", "HEAD", object, "", Action::get_object, nothing, get_object},
  {"GetObjectAttributes", "GET", object, "attributes", Action::get_attributes, slot,
   get_attributes},
  {"CopyObject", "PUT", object, "", Action::put_object, slot, copy_object, copy},
  {"PutObject", "PUT", object, "", Action::put_object, nothing, put_object},
  {"DeleteObject", "DELETE", object, "", Action::delete_object, nothing, delete_object},
  {"GetObjectTagging", "GET", object, "tagging", Action::get_tags, nothing, get_tags},
  {"PutObjectTagging", "PUT", object, "tagging", Action::put_tags, document, put_tags},
  {"DeleteObjectTagging", "DELETE", object, "tagging", Action::delete_tags, nothing, delete_tags},
  {"GetObjectAcl", "GET", object, "acl", Action::get_object_acl, nothing, get_object_acl},
  {"PutObjectAcl", "PUT", object, "acl", Action::put_object_acl, document, put_object_acl},
  {"GetObjectRetention", "GET", object, "retention", Action::get_retention, nothing, get_retention},
  {"PutObjectRetention", "PUT", object, "retention", Action::put_retention, document,
   put_retention, audited},
  {"GetObjectLegalHold", "GET", object, "legal-hold", Action::get_legal_hold, nothing,
   get_legal_hold},
  {"PutObjectLegalHold", "PUT", object, "legal-hold", Action::put_legal_hold, document,
   put_legal_hold},
  {"CreateMultipartUpload", "POST", object, "uploads", Action::put_object, nothing,
   begin_multipart},
  {"UploadPartCopy", "PUT", object, "uploadId", Action::put_object, slot, copy_part, copy},
  {"UploadPart", "PUT", object, "uploadId", Action::put_object, nothing, put_part},
  {"CompleteMultipartUpload", "POST", object, "uploadId", Action::put_object, document,
   complete_multipart, assembly},
  {"AbortMultipartUpload", "DELETE", object, "uploadId", Action::abort_multipart, nothing,
   abort_multipart},
  {"ListParts", "GET", object, "uploadId", Action::list_parts, slot, list_parts},
};
// clang-format on

constexpr Operation preflight_row{"Preflight",  "OPTIONS", bucket,   "",
                                  Action::none, nothing,   preflight};

}  // namespace table

/// The parameters that select an operation of S3, also those that Coterie lacks.
constexpr std::string_view selectors =
    " abac accelerate acl analytics annotation attributes cors delete encryption "
    "intelligent-tiering inventory legal-hold lifecycle list-type location logging "
    "max-directory-buckets metadataAnnotationTable metadataConfiguration metadataInventoryTable "
    "metadataJournalTable metadataTable metrics notification object-lock ownershipControls policy "
    "policyStatus publicAccessBlock "
    "renameObject replication requestPayment restore retention select session tagging torrent "
    "uploadId uploads versioning versions website ";

/// The other parameters that a change may have, in lower case, besides those that begin with "x-".
constexpr std::string_view harmless_parameters =
    " awsaccesskeyid content-md5 content-type expires partnumber signature versionid ";

/// The names of Amazon's operations begin with these words.
constexpr std::string_view operation_verbs[] = {"Abort",   "Complete", "Copy",   "Create", "Delete",
                                                "Get",     "Head",     "List",   "Put",    "Rename",
                                                "Restore", "Select",   "Update", "Upload", "Write"};

/// The name of a row, and another name that the parameter x-id may have for it.
constexpr std::pair<std::string_view, std::string_view> other_ids[] = {
    {"CopyObject", "PutObject"},
    {"UploadPartCopy", "UploadPart"},
    {"PutBucketLifecycle", "PutBucketLifecycleConfiguration"}};

/// The beginnings of the headers that ask for a missing feature.
constexpr std::string_view missing_headers[] = {"x-amz-server-side-encryption-aws-kms",
                                                "x-amz-server-side-encryption-context",
                                                "x-amz-server-side-encryption-customer",
                                                "x-amz-copy-source-server-side-encryption",
                                                "x-amz-grant-",
                                                "x-amz-if-match-initiated-time",
                                                "x-amz-rename-source",
                                                "x-amz-expected-bucket-owner",
                                                "x-amz-source-expected-bucket-owner",
                                                "x-amz-website-redirect-location",
                                                "x-amz-write-offset-bytes"};

bool is_selector(const std::string& name) {
  return selectors.contains(' ' + name + ' ');
}

std::unexpected<Failure> missing(const std::string& what) {
  return refusal(Fault::not_implemented, "Coterie does not implement " + what);
}

/// Returns true if `id` may name an operation that must not be taken for the one of `row`. A read
/// does no harm, so only the known reads count for it.
bool names_rival(std::string_view id, const Operation& row) {
  if (row.method != "GET" && row.method != "HEAD") {
    return std::ranges::any_of(operation_verbs,
                               [id](std::string_view verb) { return id.starts_with(verb); });
  }
  const auto is_named = [&](const Operation& each) {
    return each.name == id && each.method == row.method;
  };
  return id == "ListDirectoryBuckets" || std::ranges::any_of(table::rows, is_named);
}

/// Some SDKs name the operation in the parameter x-id. No other operation may run in its place.
Outcome<const Operation*> match_id(const Request& request, const Operation& row) {
  const std::string_view id = request.parameter("x-id");
  if (id.empty() || id == row.name || !names_rival(id, row) ||
      std::ranges::count(other_ids, std::pair(row.name, id)) > 0)
    return &row;
  return missing("the operation " + std::string(id) + " by a request for " + std::string(row.name));
}

/// Returns the parameter that selects the operation, or an empty text.
Outcome<std::string> selector_of(const Request& request, Level level, bool only_reads) {
  std::string selector;
  for (const auto& [name, value] : request.query) {
    if (is_selector(name)) {
      if (!selector.empty())
        return refusal(Fault::invalid_argument, "the URL names two operations");
      selector = name;
    } else if (!only_reads && !lower_case(name).starts_with("x-") &&
               !harmless_parameters.contains(' ' + lower_case(name) + ' ')) {
      // An unknown operation must not be taken for a plain put or delete.
      return missing("the parameter " + name);
    }
  }
  if (!selector.empty()) return selector;
  for (const auto& [name, value] : request.query) {
    // MinIO selects a stream of events by this parameter, which may be repeated.
    if (name == "events" && value.starts_with("s3:") && level != Level::object)
      return missing("the parameter " + name);
  }
  return selector;
}

}  // namespace

Outcome<void> check_features(const Pairs& headers) {
  for (const auto& [name, value] : headers) {
    if (name == encryption_header) {
      if (auto fine = check_cipher(value); !fine) return fine;
    }
    const auto begins_it = [&name](std::string_view each) { return name.starts_with(each); };
    if (std::ranges::any_of(missing_headers, begins_it) || name == "content-range" ||
        (name == "x-amz-checksum-algorithm" && !algorithm_named(value))) {
      return missing("what the header " + name + " asks for");
    }
  }
  return {};
}

Outcome<const Operation*> operation_of(const Request& request, Level level) {
  if (request.method == "OPTIONS" && level != Level::service) return &table::preflight_row;
  const bool only_reads = request.method == "GET" || request.method == "HEAD";
  const auto selected = selector_of(request, level, only_reads);
  if (!selected) return std::unexpected(selected.error());
  const std::string& selector = *selected;
  if (auto fine = check_features(request.headers); !fine) return std::unexpected(fine.error());
  if (!only_reads && request.has_parameter("partNumber") && selector != "uploadId") {
    return refusal(Fault::invalid_argument, "a part needs the parameter uploadId");
  }
  for (const Operation& row : table::rows) {
    if (row.level == level && row.method == request.method && row.selector == selector &&
        (row.trait != Trait::copy || request.has_header("x-amz-copy-source"))) {
      const bool ignores_version = row.action == Action::put_object || row.level != Level::object;
      if (!ignores_version || !request.has_parameter("versionId") ||
          request.parameter("versionId") == "null")
        return match_id(request, row);
      return refusal(Fault::invalid_argument, "this operation takes no versionId");
    }
  }
  if (selector.empty()) return refusal(Fault::method_not_allowed);
  return missing(request.method + " with the parameter " + selector);
}

}  // namespace coterie::s3
