#include "node/ports/s3/server/errors.h"

#include <algorithm>
#include <chrono>

#include "base/s3_limits.h"
#include "base/utf8.h"
#include "node/ports/s3/formats/signature.h"

namespace coterie::s3 {

void add_details(Failure& failure, const Request& request, const Target& target,
                 std::uint64_t now_ms) {
  // An XML parser would refuse the whole error for one wrong byte.
  const auto add = [&failure](const char* name, std::string_view text) {
    const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
    if (text.empty() || !is_utf8(text) || std::ranges::any_of(text, is_control)) return;
    failure.details.emplace_back(name, text);
  };
  add("BucketName", target.bucket);
  add("Key", target.name);
  add("Resource", request.raw_path);
  add("VersionId", request.parameter("versionId"));
  add("UploadId", request.parameter("uploadId"));
  if (failure.fault == Fault::invalid_range) add("RangeRequested", request.header("range"));
  if (failure.fault == Fault::method_not_allowed) add("Method", request.method);
  if (failure.fault == Fault::precondition_failed && !request.has_header("x-amz-copy-source")) {
    add("Condition", request.has_header("if-match")              ? "If-Match"
                     : request.has_header("if-unmodified-since") ? "If-Unmodified-Since"
                     : request.has_header("if-none-match")       ? "If-None-Match"
                                                                 : "");
  }
  if (failure.fault == Fault::time_too_skewed) {
    add("RequestTime", request.header(request.has_header("x-amz-date") ? "x-amz-date" : "date"));
    add("ServerTime", iso_date(now_ms));
    add("MaxAllowedSkewMilliseconds",
        std::to_string(std::chrono::milliseconds(limits::s3_clock_skew).count()));
  }
}

std::string explain_mismatch(Request request, std::string_view host_bucket, BytesView secret,
                             std::uint64_t now_ms) {
  const auto header = std::ranges::find(request.headers, "host", &Pairs::value_type::first);
  if (header == request.headers.end() || !is_utf8(header->second)) return {};
  const std::string seen = header->second;
  const std::string remedy =
      "pass the header Host on unchanged (nginx: `proxy_set_header Host $http_host`)";
  for (std::string& host : hosts_before_proxy(request)) {
    header->second = std::move(host);
    const auto claim = claim_of(request, host_bucket, now_ms);
    if (!claim || !*claim || (*claim)->scope.empty()) return {};
    if (!(*claim)->verify(secret)) continue;
    return std::string("the signature was made for the host ")
        .append(header->second)
        .append(", but a proxy has changed that to ")
        .append(seen)
        .append("; it must ")
        .append(remedy);
  }
  return "the signature is wrong; check the secret key. This node has got the host " + seen +
         ". If the client has used another one, a proxy has changed it, and must " + remedy;
}

}  // namespace coterie::s3
