#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/error.h"
#include "node/ports/s3/formats/text.h"

namespace coterie::s3 {

/// The errors of the S3 protocol. Nodes send these numbers to each other, so add new ones at the
/// end. fault.cc has a row for each, in the same order.
enum class Fault : std::uint8_t {
  none,
  access_denied,
  authorization_header_malformed,
  authorization_query_error,
  bad_digest,
  bad_request,
  bucket_exists,
  bucket_not_empty,
  content_sha256_mismatch,
  entity_too_large,
  entity_too_small,
  head_too_large,
  incomplete_body,
  internal_error,
  invalid_access_key,
  invalid_argument,
  invalid_bucket_name,
  invalid_digest,
  invalid_part,
  invalid_part_order,
  invalid_policy,
  invalid_range,
  invalid_request,
  invalid_tag,
  invalid_uri,
  key_too_long,
  malformed_post,
  malformed_xml,
  metadata_too_large,
  method_not_allowed,
  missing_content_length,
  no_such_bucket,
  no_such_cors,
  no_such_encryption,
  no_such_key,
  no_such_lifecycle,
  no_such_object_lock,
  no_such_policy,
  no_such_tags,
  no_such_upload,
  not_implemented,
  precondition_failed,
  request_timeout,
  service_unavailable,
  signature_mismatch,
  slow_down,
  storage_full,
  time_too_skewed,
  too_many_buckets,
  unsupported_argument,
  bucket_full,
  invalid_bucket_state,
  invalid_retention_period,
  invalid_storage_class,
  malformed_policy,
  no_such_access_block,
  no_such_retention,
  no_such_version,
};

struct Failure {
  Fault fault = Fault::internal_error;
  std::string message = {};  ///< if empty, the client gets the usual message of the fault
  /// Further elements of the error document. "Retry-After" and "x-amz-..." are headers.
  Pairs details = {};

  static auto fields(auto& self) { return std::tie(self.fault, self.message); }
  static auto later(auto& self) { return std::tie(self.details); }
};

/// Like Result, but with an error that an S3 client understands.
template <class T>
using Outcome = std::expected<T, Failure>;

[[nodiscard]] inline std::unexpected<Failure> refusal(Fault fault, std::string message = {}) {
  return std::unexpected(Failure{fault, std::move(message)});
}

struct FaultText {
  int status = 0;  ///< of HTTP
  std::string_view code;
  std::string_view message;
};
[[nodiscard]] const FaultText& text_of(Fault fault);
[[nodiscard]] std::string_view message_of(const Failure& failure);
/// Translates an error of the cluster.
[[nodiscard]] Failure failure_of(const Error& error);

}  // namespace coterie::s3
