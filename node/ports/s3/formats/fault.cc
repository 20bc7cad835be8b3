#include "node/ports/s3/formats/fault.h"

#include <algorithm>
#include <iterator>

namespace coterie::s3 {
namespace {

constexpr FaultText fault_texts[] = {
    {200, "", ""},
    {403, "AccessDenied", "access is denied"},
    {400, "AuthorizationHeaderMalformed", "the header Authorization is malformed"},
    {400, "AuthorizationQueryParametersError", "the URL lacks a part of its signature"},
    {400, "BadDigest", "the data does not match its checksum; nothing was stored"},
    {400, "BadRequest", "the request is malformed"},
    {409, "BucketAlreadyOwnedByYou", "the bucket exists already"},
    {409, "BucketNotEmpty", "the bucket has objects; delete them first"},
    {400, "XAmzContentSHA256Mismatch", "the body does not match x-amz-content-sha256"},
    {400, "EntityTooLarge", "one request may upload 5 GiB; use a multipart upload for up to 5 TiB"},
    {400, "EntityTooSmall", "each part but the last must have at least 5 MiB"},
    {400, "RequestHeaderSectionTooLarge", "the URL and the headers may have 32 KiB"},
    {400, "IncompleteBody", "the body does not have the size that the request announced"},
    {500, "InternalError", "the request has failed"},
    {403, "InvalidAccessKeyId", "the access key is unknown; see `cluster-admin user key list`"},
    {400, "InvalidArgument", "an argument is not valid"},
    {400, "InvalidBucketName",
     "a bucket's name has 3 to 63 lower-case letters, digits, dots or hyphens. It and its parts "
     "between dots begin and end with a letter or digit. It is not an IP address"},
    {400, "InvalidDigest", "Content-MD5 must be 16 bytes in Base64"},
    {400, "InvalidPart", "a part does not exist, or has another ETag or checksum"},
    {400, "InvalidPartOrder", "the parts must be listed in ascending order"},
    {400, "InvalidPolicyDocument", "the policy of the form is malformed"},
    {416, "InvalidRange", "the range lies outside of the object"},
    {400, "InvalidRequest", "the request is not valid"},
    {400, "InvalidTag", "a tag is not valid"},
    {400, "InvalidURI", "the path must be percent-encoded UTF-8 without zero bytes"},
    {400, "KeyTooLongError", "an object's name may have 1,024 bytes"},
    {400, "MalformedPOSTRequest", "the body is not multipart/form-data with a field `file`"},
    {400, "MalformedXML", "the XML is malformed, or lacks an element"},
    {400, "MetadataTooLarge", "the metadata of an object may have 8 KiB"},
    {405, "MethodNotAllowed", "this method does not apply to this resource"},
    {411, "MissingContentLength", "the request needs Content-Length or chunked transfer encoding"},
    {404, "NoSuchBucket", "the bucket does not exist"},
    {404, "NoSuchCORSConfiguration", "the bucket has no CORS rules"},
    {404, "ServerSideEncryptionConfigurationNotFoundError", "not all nodes encrypt at rest"},
    {404, "NoSuchKey", "the object does not exist"},
    {404, "NoSuchLifecycleConfiguration", "the bucket has no lifecycle rules"},
    {404, "ObjectLockConfigurationNotFoundError", "the bucket has no object locks"},
    {404, "NoSuchBucketPolicy", "the bucket has no policy"},
    {404, "NoSuchTagSet", "the bucket has no tags"},
    {404, "NoSuchUpload", "the upload does not exist; it may have been completed or aborted"},
    {501, "NotImplemented", "Coterie does not have this feature of S3"},
    {412, "PreconditionFailed", "a condition of the request does not hold"},
    {400, "RequestTimeout", "the client sent too little for too long"},
    {503, "ServiceUnavailable", "the cluster cannot serve the request now"},
    {403, "SignatureDoesNotMatch", "the signature is wrong; check the secret key"},
    {503, "SlowDown", "this node has too many transfers in progress; try again later"},
    {507, "StorageFull", "the disks are full"},
    {403, "RequestTimeTooSkewed", "the clocks of client and node differ by more than 15 minutes"},
    {400, "TooManyBuckets", "a cluster may have 10,000 S3 buckets"},
    {400, "UnsupportedArgument", "an argument is not supported"},
    {403, "QuotaExceeded", "the bucket has reached its size limit"},
    {409, "InvalidBucketState", "the bucket's state does not allow this"},
    {400, "InvalidRetentionPeriod", "a default retention lasts from one day to 100 years"},
    {400, "InvalidStorageClass", "Amazon has no storage class with this name"},
    {400, "MalformedPolicy", "the policy is not valid"},
    {404, "NoSuchPublicAccessBlockConfiguration", "the bucket has no block on public access"},
    {404, "NoSuchObjectLockConfiguration", "the version has no such lock"},
    {404, "NoSuchVersion", "the object has no version with this id"},
};
static_assert(std::size(fault_texts) == std::to_underlying(Fault::no_such_version) + 1);

/// HTTP counts the time to wait in whole seconds.
std::string retry_after_text(const Error& error) {
  return std::to_string((std::max(error.retry_after_ms, 1U) - 1) / 1000 + 1);
}

}  // namespace

const FaultText& text_of(Fault fault) {
  const bool is_known = std::to_underlying(fault) < std::size(fault_texts);
  return fault_texts[std::to_underlying(is_known ? fault : Fault::internal_error)];
}

std::string_view message_of(const Failure& failure) {
  return failure.message.empty() ? text_of(failure.fault).message : failure.message;
}

Failure failure_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::read_only:
      return {Fault::storage_full, error.message};
    case ErrorCode::overloaded:
      return {Fault::slow_down, error.message, {{"Retry-After", retry_after_text(error)}}};
    case ErrorCode::unknown_outcome:
      return {Fault::service_unavailable, "the request may have taken effect: " + error.message};
    case ErrorCode::unsupported_version:
      return {Fault::not_implemented,
              "a node runs a version that cannot serve this request; upgrade all nodes (" +
                  error.message + ')'};
    case ErrorCode::unknown_bucket:
      return {Fault::service_unavailable, "the file store was deleted, or replaced by a restore"};
    default:
      return {retryable(error.code) || error.code == ErrorCode::expired ? Fault::service_unavailable
                                                                        : Fault::internal_error,
              error.message};
  }
}

}  // namespace coterie::s3
