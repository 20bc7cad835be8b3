#include "node/ports/s3/documents/arguments.h"

#include <utility>

#include "base/limits/s3_limits.h"
#include "base/text/base64.h"
#include "node/ports/s3/index/conditions.h"

namespace coterie::s3 {

Outcome<Conditions> conditions_of(std::string_view match, std::string_view bytes,
                                  std::string_view modified) {
  Conditions out{.match = std::string(match),
                 .bytes = whole_number(bytes),
                 .modified_ms = parse_date(modified)};
  if ((!bytes.empty() && !out.bytes) || (!modified.empty() && !out.modified_ms)) {
    return refusal(Fault::invalid_argument, "the size or the time of a condition is malformed");
  }
  return out;
}

Outcome<Conditions> conditions_of(const Request& request) {
  if (request.has_header("if-modified-since") || request.has_header("if-unmodified-since")) {
    return refusal(Fault::not_implemented, "a change can depend only on If-Match or If-None-Match");
  }
  for (const char* name : {"if-match", "if-none-match"}) {
    // A program that has lost its ETag must not write without a condition.
    if (request.has_header(name) && request.header(name).empty()) {
      return refusal(Fault::invalid_argument, std::string(name) + " is empty");
    }
  }
  auto out = conditions_of(request.header("if-match"), request.header("x-amz-if-match-size"),
                           request.header("x-amz-if-match-last-modified-time"));
  if (out) out->none_match = request.header("if-none-match");
  return out;
}

// The order is that of RFC 9110, section 13.2.2. A malformed date is no condition.
Verdict judge_read(const Request& request, const std::string& prefix, const Stamp& stamp) {
  const std::uint64_t modified_ms = stamp.modified_ms / 1000 * 1000;
  const auto* match = find_value(request.headers, prefix + "if-match");
  const auto until = parse_date(request.header(prefix + "if-unmodified-since"));
  if (match != nullptr ? !names_etag(*match, stamp) : until && modified_ms > *until) {
    return Verdict::failed;
  }
  const auto* none_match = find_value(request.headers, prefix + "if-none-match");
  const auto since = parse_date(request.header(prefix + "if-modified-since"));
  const bool is_known =
      none_match != nullptr ? names_etag(*none_match, stamp) : since && modified_ms <= *since;
  return is_known ? Verdict::not_modified : Verdict::holds;
}

std::optional<Range> range_of(std::string_view header) {
  const auto [unit, numbers] = cut_at(header, '=');
  const auto [first, last] = cut_at(numbers, '-');
  const Range range{whole_number(first), whole_number(last)};
  const bool is_whole = (range.first || first.empty()) && (range.last || last.empty());
  if (unit != "bytes" || !numbers.contains('-') || !is_whole || (!range.first && !range.last) ||
      (range.first && range.last && *range.first > *range.last)) {
    return std::nullopt;
  }
  return range;
}

Outcome<std::uint32_t> count_of(std::string_view text, std::uint32_t otherwise) {
  if (text.empty()) return otherwise;
  const auto number = whole_number(text);
  if (number && *number <= INT32_MAX) return static_cast<std::uint32_t>(*number);
  return refusal(Fault::invalid_argument, '"' + std::string(text) + "\" is not a valid count");
}

Outcome<std::uint32_t> part_number_of(std::string_view text) {
  const std::uint32_t number = count_of(text, 0).value_or(0);
  if (number >= 1 && number <= limits::s3_parts) return number;
  return refusal(Fault::invalid_argument, "the number of a part is from 1 to 10000");
}

Outcome<UploadId> multipart_of(const Request& request) {
  auto id = bytes_of_hex(request.parameter("uploadId"));
  if (!id || id->size() != 16) return refusal(Fault::no_such_upload);
  return *std::move(id);
}

std::string checksum_text(const Checksum& checksum, std::uint32_t parts) {
  return to_base64(checksum.digest) + (checksum.is_composite ? '-' + std::to_string(parts) : "");
}

std::string_view checksum_type(const Checksum& checksum) {
  return checksum.is_composite ? "COMPOSITE" : "FULL_OBJECT";
}

void add_checksum(Pairs& headers, const Checksum& checksum, std::uint32_t parts) {
  if (checksum.digest.empty()) return;
  headers.emplace_back(header_of(checksum.algorithm), checksum_text(checksum, parts));
}

void add_checksum(XmlWriter& xml, const Checksum& checksum, std::uint32_t parts) {
  if (checksum.digest.empty()) return;
  xml.add("Checksum" + std::string(name_of(checksum.algorithm)), checksum_text(checksum, parts));
}

void add_expiry(Pairs& headers, const std::optional<Expiry>& expiry) {
  if (!expiry) return;
  headers.emplace_back("x-amz-expiration", "expiry-date=\"" + http_date(expiry->time_ms) +
                                               "\", rule-id=\"" +
                                               percent_encoded(expiry->rule, Slashes::kept) + '"');
}

void add_version(Pairs& headers, VersionId id) {
  if (id != null_version) headers.emplace_back("x-amz-version-id", version_text(id));
}

bool bypasses_governance(const Request& request) {
  return lower_case(request.header("x-amz-bypass-governance-retention")) == "true";
}

}  // namespace coterie::s3
