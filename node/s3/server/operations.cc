#include "node/s3/server/operations.h"

#include <algorithm>
#include <string>

#include "node/s3/handlers/handlers.h"

namespace coterie::s3 {
namespace {

template <auto Handle, auto Argument>
void with(Exchange& exchange) {
  Handle(exchange, Argument);
}

namespace table {

using enum Level;
using enum Right;
using enum Needs;
using enum Setting;
using enum Trait;

// The first row that fits is taken.
// clang-format off
constexpr Operation rows[] = {
  {"ListBuckets", "GET", service, "", own, slot, list_buckets},

  {"CreateBucket", "PUT", bucket, "", sees, document, create_bucket, audited},
  {"HeadBucket", "HEAD", bucket, "", own, nothing, head_bucket},
  {"DeleteBucket", "DELETE", bucket, "", admin, nothing, delete_bucket},
  {"GetBucketLocation", "GET", bucket, "location", sees, nothing, get_location},
  {"GetBucketVersioning", "GET", bucket, "versioning", sees, nothing, get_versioning},
  {"GetBucketAcl", "GET", bucket, "acl", sees, nothing, get_bucket_acl},
  {"PutBucketAcl", "PUT", bucket, "acl", admin, document, put_bucket_acl},
  {"GetBucketCors", "GET", bucket, "cors", sees, slot, with<get_setting, cors>},
  {"PutBucketCors", "PUT", bucket, "cors", admin, document, with<put_setting, cors>},
  {"DeleteBucketCors", "DELETE", bucket, "cors", admin, nothing, with<delete_setting, cors>},
  {"GetBucketLifecycle", "GET", bucket, "lifecycle", read, slot, with<get_setting, lifecycle>},
  {"PutBucketLifecycle", "PUT", bucket, "lifecycle", admin, document, with<put_setting, lifecycle>},
  {"DeleteBucketLifecycle", "DELETE", bucket, "lifecycle", admin, nothing,
   with<delete_setting, lifecycle>},
  {"GetBucketTagging", "GET", bucket, "tagging", sees, slot, with<get_setting, tags>},
  {"PutBucketTagging", "PUT", bucket, "tagging", admin, document, with<put_setting, tags>},
  {"DeleteBucketTagging", "DELETE", bucket, "tagging", admin, nothing, with<delete_setting, tags>},
  {"GetBucketPolicy", "GET", bucket, "policy", sees, nothing,
   with<get_absent, Fault::no_such_policy>},
  {"GetBucketEncryption", "GET", bucket, "encryption", sees, nothing,
   with<get_absent, Fault::no_such_encryption>},
  {"GetObjectLockConfiguration", "GET", bucket, "object-lock", sees, nothing,
   with<get_absent, Fault::no_such_object_lock>},
  {"ListObjectsV2", "GET", bucket, "list-type", anyone, slot, list_objects_2, listing},
  {"ListObjectVersions", "GET", bucket, "versions", read, slot, list_versions, listing},
  {"ListMultipartUploads", "GET", bucket, "uploads", read, slot, list_multiparts, listing},
  {"ListObjects", "GET", bucket, "", anyone, slot, list_objects, listing},
  {"DeleteObjects", "POST", bucket, "delete", sees, document, delete_objects},
  {"PostObject", "POST", bucket, "", own, nothing, post_object},

  {"GetObject", "GET", object, "", anyone, nothing, get_object, download},
  {"HeadObject", "HEAD", object, "", anyone, nothing, get_object},
  {"GetObjectAttributes", "GET", object, "attributes", anyone, slot, get_attributes},
  {"CopyObject", "PUT", object, "", write, slot, copy_object, copy},
  {"PutObject", "PUT", object, "", write, nothing, put_object},
  {"DeleteObject", "DELETE", object, "", write, nothing, delete_object},
  {"GetObjectTagging", "GET", object, "tagging", read, nothing, get_tags},
  {"PutObjectTagging", "PUT", object, "tagging", write, document, put_tags},
  {"DeleteObjectTagging", "DELETE", object, "tagging", write, nothing, delete_tags},
  {"GetObjectAcl", "GET", object, "acl", read, nothing, get_object_acl},
  {"PutObjectAcl", "PUT", object, "acl", write, document, put_object_acl},
  {"CreateMultipartUpload", "POST", object, "uploads", write, nothing, begin_multipart},
  {"UploadPartCopy", "PUT", object, "uploadId", write, slot, copy_part, copy},
  {"UploadPart", "PUT", object, "uploadId", write, nothing, put_part},
  {"CompleteMultipartUpload", "POST", object, "uploadId", write, document, complete_multipart,
   assembly},
  {"AbortMultipartUpload", "DELETE", object, "uploadId", write, nothing, abort_multipart},
  {"ListParts", "GET", object, "uploadId", read, slot, list_parts},
};
// clang-format on

constexpr Operation preflight_row{"Preflight", "OPTIONS", bucket, "", own, nothing, preflight};

}  // namespace table

/// The parameters that select an operation of S3, also those that Coterie lacks.
constexpr std::string_view selectors =
    " abac accelerate acl analytics attributes cors delete encryption intelligent-tiering "
    "inventory legal-hold lifecycle list-type location logging metadataConfiguration metadataTable "
    "metrics notification object-lock ownershipControls policy policyStatus publicAccessBlock "
    "renameObject replication requestPayment restore retention select session tagging torrent "
    "uploadId uploads versioning versions website ";

/// The other parameters that a change may have, in lower case, besides those that begin with "x-".
constexpr std::string_view harmless_parameters =
    " awsaccesskeyid content-md5 content-type expires partnumber signature versionid ";

/// The beginnings of the headers that ask for a missing feature.
constexpr std::string_view missing_headers[] = {"x-amz-server-side-encryption",
                                                "x-amz-copy-source-server-side-encryption",
                                                "x-amz-object-lock-",
                                                "x-amz-grant-",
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

}  // namespace

Outcome<void> check_features(const Pairs& headers) {
  for (const auto& [name, value] : headers) {
    const auto begins_it = [&name](std::string_view each) { return name.starts_with(each); };
    if (std::ranges::any_of(missing_headers, begins_it) || name == "content-range" ||
        (name == "x-amz-checksum-algorithm" && !algorithm_named(value)) ||
        (name == "x-amz-storage-class" && value != "STANDARD") ||
        (name == "x-amz-bucket-object-lock-enabled" && lower_case(value) != "false")) {
      return missing("what the header " + name + " asks for");
    }
  }
  return {};
}

Outcome<const Operation*> operation_of(const Request& request, Level level) {
  if (request.method == "OPTIONS" && level != Level::service) return &table::preflight_row;
  const bool only_reads = request.method == "GET" || request.method == "HEAD";
  std::string selector;
  for (const auto& [name, value] : request.query) {
    if (is_selector(name)) {
      if (!selector.empty())
        return refusal(Fault::invalid_argument, "the URL names two operations");
      selector = name;
    } else if (name == "versionId" && value != "null") {
      return missing("versions");
    } else if (!only_reads && !lower_case(name).starts_with("x-") &&
               !harmless_parameters.contains(' ' + lower_case(name) + ' ')) {
      // An unknown operation must not be taken for a plain put or delete.
      return missing("the parameter " + name);
    }
  }
  if (auto fine = check_features(request.headers); !fine) return std::unexpected(fine.error());
  if (!only_reads && request.has_parameter("partNumber") && selector != "uploadId") {
    return refusal(Fault::invalid_argument, "a part needs the parameter uploadId");
  }
  for (const Operation& row : table::rows) {
    if (row.level == level && row.method == request.method && row.selector == selector &&
        (row.trait != Trait::copy || request.has_header("x-amz-copy-source"))) {
      return &row;
    }
  }
  if (selector.empty()) return refusal(Fault::method_not_allowed);
  if (selector == "policy") return missing("policies; the ACL public-read makes a bucket public");
  return missing(request.method + " with the parameter " + selector);
}

}  // namespace coterie::s3
