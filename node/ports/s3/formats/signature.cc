#include "node/ports/s3/formats/signature.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "base/limits/s3_limits.h"
#include "base/text/base64.h"
#include "node/ports/s3/formats/checksums.h"

namespace coterie::s3 {
namespace {

constexpr std::string_view version_4 = "AWS4-HMAC-SHA256";
constexpr std::string_view empty_sha256 =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
constexpr std::uint64_t skew_ms = std::chrono::milliseconds(limits::s3_clock_skew).count();

/// The parameters that a signature of version 2 covers, besides those that begin with "response-".
constexpr std::string_view version_2_parameters =
    " accelerate acl analytics cors delete inventory lifecycle location logging metrics "
    "notification object-lock partNumber policy replication requestPayment restore select "
    "select-type tagging torrent uploadId uploads versionId versioning versions website ";

Outcome<void> check_skew(std::string_view date, std::uint64_t now_ms) {
  const auto time_ms = parse_date(date);
  if (!time_ms)
    return refusal(Fault::access_denied, "the request needs a valid x-amz-date or Date");
  if (*time_ms > now_ms + skew_ms || *time_ms + skew_ms < now_ms) {
    return refusal(Fault::time_too_skewed);
  }
  return {};
}

std::unexpected<Failure> expired_url(std::uint64_t time_ms) {
  return refusal(Fault::access_denied, "the request has expired at " + iso_date(time_ms));
}

/// Returns, for example, "19941106T084937Z".
std::string compact_date(std::uint64_t time_ms) {
  std::string text = iso_date(time_ms).substr(0, 19) + 'Z';
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

/// `scope` is empty for version 2.
Bytes signing_key(BytesView secret, std::string_view scope) {
  Bytes key = scope.empty() ? Bytes(secret) : "AWS4" + Bytes(secret);
  for (std::string_view rest = scope; !rest.empty(); rest = cut_at(rest, '/').second) {
    key = hmac(Algorithm::sha256, key, cut_at(rest, '/').first);
  }
  return key;
}

/// Splits "key/date/region/service/aws4_request". Any region is accepted.
bool read_credential(std::string_view credential, Claim& claim) {
  std::size_t at = credential.size();
  for (int slashes = 0; slashes < 4; ++slashes) {
    at = at == 0 ? std::string_view::npos : credential.rfind('/', at - 1);
    if (at == std::string_view::npos) return false;
  }
  claim.access_key = credential.substr(0, at);
  claim.scope = credential.substr(at + 1);
  return claim.scope.ends_with("/s3/aws4_request");
}

std::string canonical_query(const Request& request) {
  Pairs encoded;
  for (const auto& [name, value] : request.query) {
    if (name == "X-Amz-Signature") continue;
    encoded.emplace_back(percent_encoded(name, Slashes::encoded),
                         percent_encoded(value, Slashes::encoded));
  }
  std::ranges::sort(encoded);
  std::string out;
  for (const auto& [name, value] : encoded) {
    out.append(out.empty() ? "" : "&").append(name).append("=").append(value);
  }
  return out;
}

/// Refuses unsigned x-amz headers. Otherwise the holder of a presigned URL could add one, for
/// example to copy another object.
Outcome<std::string> canonical_headers(const Request& request, std::string_view signed_names) {
  const auto names = pieces_of(signed_names, ';');
  if (std::ranges::adjacent_find(names, std::greater_equal()) != names.end()) {
    return refusal(Fault::authorization_header_malformed, "the signed headers are not sorted");
  }
  for (const auto& [name, value] : request.headers) {
    const bool must_be_signed =
        name == "host" || (name.starts_with("x-amz-") && name != "x-amz-content-sha256");
    if (must_be_signed && !std::ranges::binary_search(names, name)) {
      return refusal(Fault::access_denied, "the signature does not cover the header " + name);
    }
  }
  std::string out;
  for (const std::string_view name : names) {
    out.append(name) += ':';
    const auto found =
        std::ranges::lower_bound(request.headers, name, {}, &Pairs::value_type::first);
    if (found != request.headers.end() && found->first == name) {
      for (const char c : found->second) {
        const bool is_blank = c == ' ' || c == '\t';
        if (!is_blank || out.back() != ' ') out += is_blank ? ' ' : c;
      }
    }
    out += '\n';
  }
  return out.append("\n").append(signed_names);
}

Outcome<Claim> with_texts(Claim claim, const Request& request, std::string_view signed_names,
                          std::string_view payload) {
  if (!claim.scope.starts_with(claim.time.substr(0, 8) + '/')) {
    return refusal(Fault::authorization_header_malformed, "the credential is for another day");
  }
  const auto headers = canonical_headers(request, signed_names);
  if (!headers) return std::unexpected(headers.error());
  const std::string rest = canonical_query(request) + '\n' + *headers + '\n' + std::string(payload);
  const auto add = [&](const std::string& path) {
    const Bytes digest = digest_of(Algorithm::sha256, request.method + '\n' + path + '\n' + rest);
    claim.texts.push_back(std::string(version_4) + '\n' + claim.time + '\n' + claim.scope + '\n' +
                          hex_of(digest));
  };
  add(request.raw_path);
  const auto usual = percent_encoded(percent_decoded(request.raw_path).value_or(""), Slashes::kept);
  if (usual != request.raw_path) add(usual);
  return claim;
}

Outcome<Claim> header_claim_4(const Request& request, std::string_view list, std::uint64_t now_ms) {
  Pairs parts;
  for (const auto piece : pieces_of(list, ',')) parts.emplace_back(cut_at(piece, '='));
  Claim claim{.signature = std::string(value_in(parts, "Signature"))};
  if (!read_credential(value_in(parts, "Credential"), claim) || claim.signature.empty()) {
    return refusal(Fault::authorization_header_malformed);
  }
  const auto date = request.header(request.has_header("x-amz-date") ? "x-amz-date" : "date");
  if (auto fine = check_skew(date, now_ms); !fine) return std::unexpected(fine.error());
  claim.time = compact_date(parse_date(date).value_or(0));
  const auto* payload = find_value(request.headers, "x-amz-content-sha256");
  if (payload == nullptr && (request.is_chunked || request.body_bytes.value_or(0) != 0)) {
    return refusal(Fault::invalid_request,
                   "a request with a body needs the header x-amz-content-sha256; its value may be "
                   "UNSIGNED-PAYLOAD");
  }
  return with_texts(std::move(claim), request, value_in(parts, "SignedHeaders"),
                    payload == nullptr ? empty_sha256 : *payload);
}

Outcome<Claim> url_claim_4(const Request& request, std::uint64_t now_ms) {
  Claim claim{.signature = std::string(request.parameter("X-Amz-Signature")),
              .time = std::string(request.parameter("X-Amz-Date"))};
  const auto begin_ms = parse_date(claim.time);
  if (request.parameter("X-Amz-Algorithm") != version_4 || !begin_ms ||
      !read_credential(request.parameter("X-Amz-Credential"), claim)) {
    return refusal(Fault::authorization_query_error);
  }
  const auto seconds = whole_number(request.parameter("X-Amz-Expires"));
  if (!seconds ||
      std::cmp_greater(*seconds, std::chrono::seconds(limits::s3_presigned_most).count())) {
    return refusal(Fault::access_denied, "X-Amz-Expires must be from 0 to 604800 seconds");
  }
  if (*begin_ms > now_ms + skew_ms) return refusal(Fault::time_too_skewed);
  if (const auto end_ms = *begin_ms + *seconds * 1000; end_ms <= now_ms) return expired_url(end_ms);
  return with_texts(std::move(claim), request, request.parameter("X-Amz-SignedHeaders"),
                    "UNSIGNED-PAYLOAD");
}

/// Returns the texts that a signature of version 2 may cover.
std::vector<std::string> texts_2(Request request, std::string_view bucket, std::string_view date) {
  adopt_headers_of_url(request);
  std::string text = request.method + '\n';
  for (const auto part : {request.header("content-md5"), request.header("content-type"), date}) {
    text.append(part) += '\n';
  }
  for (const auto& [name, value] : request.headers) {
    if (name.starts_with("x-amz-")) text.append(name).append(":").append(value) += '\n';
  }
  if (!bucket.empty()) text.append("/").append(bucket);
  text += request.raw_path;
  std::ranges::stable_sort(request.query, {}, &Pairs::value_type::first);
  std::string query;
  for (const auto& [name, value] : request.query) {
    if (!name.starts_with("response-") && !version_2_parameters.contains(' ' + name + ' '))
      continue;
    query.append(query.empty() ? "?" : "&").append(name);
    if (!value.empty()) query.append("=").append(value);
  }
  // Some clients sign the path of a bucket with a slash that they do not send.
  const bool names_bucket = bucket.empty() && request.raw_path.rfind('/') == 0;
  if (names_bucket) return {text + query, text + '/' + query};
  return {text + query};
}

Outcome<Claim> header_claim_2(const Request& request, std::string_view bucket,
                              std::string_view credential, std::uint64_t now_ms) {
  const auto [key, signature] = cut_at(credential, ':');
  if (signature.empty()) return refusal(Fault::invalid_argument, "Authorization lacks a signature");
  const bool has_own_date = request.has_header("x-amz-date");
  const auto date = request.header(has_own_date ? "x-amz-date" : "date");
  if (auto fine = check_skew(date, now_ms); !fine) return std::unexpected(fine.error());
  return Claim{std::string(key), std::string(signature),
               texts_2(request, bucket, has_own_date ? "" : date)};
}

Outcome<Claim> url_claim_2(const Request& request, std::string_view bucket, std::uint64_t now_ms) {
  const auto end_s = whole_number(request.parameter("Expires"));
  if (!end_s) return refusal(Fault::access_denied, "the URL needs the parameter Expires");
  // This version does not sign these parameters, so a URL for an upload could set a lock.
  for (const std::string name :
       {"retention", "legal-hold", "publicAccessBlock", "policyStatus", "encryption"}) {
    if (!request.has_parameter(name)) continue;
    return refusal(Fault::access_denied, "a URL with " + name + " needs a signature of version 4");
  }
  for (const auto& [name, value] : request.query) {
    // Otherwise one parameter could stand for two signed headers, and so hide one of them.
    const bool is_header =
        lower_case(name).starts_with("x-amz-") || lower_case(name).starts_with("content-");
    if (!is_header || (is_token(name) && !value.contains('\n'))) continue;
    return refusal(Fault::invalid_argument, "a parameter of the URL is not a valid header");
  }
  if (*end_s <= now_ms / 1000) return expired_url(*end_s * 1000);
  return Claim{std::string(request.parameter("AWSAccessKeyId")),
               std::string(request.parameter("Signature")),
               texts_2(request, bucket, request.parameter("Expires"))};
}

}  // namespace

bool ChunkSigner::accepts(std::string_view kind, BytesView digest, std::string_view signature) {
  std::string text = std::string(version_4).append("-").append(kind);
  text.append("\n").append(time_and_scope).append("\n").append(last) += '\n';
  if (kind == "PAYLOAD") text.append(empty_sha256) += '\n';
  last = hex_of(hmac(Algorithm::sha256, key, text + hex_of(digest)));
  return is_same_secret(last, signature);
}

std::optional<ChunkSigner> Claim::verify(BytesView secret) const {
  const Bytes key = signing_key(secret, scope);
  for (const std::string& text : texts) {
    const std::string right = scope.empty() ? to_base64(hmac(Algorithm::sha1, key, text))
                                            : hex_of(hmac(Algorithm::sha256, key, text));
    if (is_same_secret(right, signature)) return ChunkSigner{key, time + '\n' + scope, right};
  }
  return std::nullopt;
}

Outcome<std::optional<Claim>> claim_of(const Request& request, std::string_view host_bucket,
                                       std::uint64_t now_ms) {
  const auto [scheme, rest] = cut_at(request.header("authorization"), ' ');
  const bool is_url_4 = request.has_parameter("X-Amz-Algorithm");
  const bool is_url_2 = request.has_parameter("AWSAccessKeyId");
  if (int{is_url_4} + int{is_url_2} + int{!scheme.empty()} > 1) {
    return refusal(Fault::invalid_argument, "a request may have only one signature");
  }
  if (is_url_4) return url_claim_4(request, now_ms);
  if (is_url_2) return url_claim_2(request, host_bucket, now_ms);
  if (scheme == version_4) return header_claim_4(request, rest, now_ms);
  if (scheme == "AWS") return header_claim_2(request, host_bucket, rest, now_ms);
  if (scheme.empty()) return std::nullopt;
  return refusal(Fault::invalid_argument, "sign the request with AWS4-HMAC-SHA256");
}

Outcome<std::optional<Claim>> claim_of_form(const Pairs& fields) {
  const auto* credential = find_value(fields, "x-amz-credential");
  const auto* key = find_value(fields, "awsaccesskeyid");
  const auto* policy = find_value(fields, "policy");
  if (credential == nullptr && key == nullptr && policy == nullptr) return std::nullopt;
  Claim claim{.access_key = key == nullptr ? "" : *key};
  claim.signature = value_in(fields, credential == nullptr ? "signature" : "x-amz-signature");
  if (policy == nullptr || claim.signature.empty() ||
      (credential == nullptr ? key == nullptr : !read_credential(*credential, claim))) {
    return refusal(Fault::invalid_argument, "the form needs a policy, a key and a signature");
  }
  claim.texts = {*policy};
  return claim;
}

std::string presigned(Request request, const Presigning& with) {
  const std::string time = compact_date(with.now_ms);
  const std::string scope = time.substr(0, 8) + "/us-east-1/s3/aws4_request";
  const Pairs terms = {{"X-Amz-Algorithm", std::string(version_4)},
                       {"X-Amz-Credential", with.access_key + '/' + scope},
                       {"X-Amz-Date", time},
                       {"X-Amz-Expires", std::to_string(with.seconds)},
                       {"X-Amz-SignedHeaders", "host"}};
  // The request's own parameters must not change these terms.
  std::erase_if(request.query,
                [&terms](const auto& each) { return find_value(terms, each.first) != nullptr; });
  request.query.insert(request.query.end(), terms.begin(), terms.end());
  const auto claim =
      with_texts({.scope = scope, .time = time}, request, "host", "UNSIGNED-PAYLOAD");
  check(claim.has_value(), "a request with only the header Host can be signed");
  return request.raw_path + '?' + canonical_query(request) + "&X-Amz-Signature=" +
         hex_of(hmac(Algorithm::sha256, signing_key(with.secret, scope), claim->texts.front()));
}

void adopt_headers_of_url(Request& request) {
  const bool is_url_2 = request.has_parameter("AWSAccessKeyId");
  if (!is_url_2 && !request.has_parameter("X-Amz-Algorithm")) return;
  Pairs adopted;
  for (const auto& [written, value] : request.query) {
    std::string name = lower_case(written);
    const bool is_header = name.starts_with("x-amz-") ||
                           (is_url_2 && (name == "content-type" || name == "content-md5"));
    // Some SDKs put the checksum of an empty body into each presigned URL.
    const bool is_blind = name == "x-amz-checksum-crc32" && value == "AAAAAA==";
    if (is_header && !is_blind) adopted.emplace_back(std::move(name), value);
  }
  request.headers.insert(request.headers.end(), adopted.begin(), adopted.end());
  std::ranges::stable_sort(request.headers, {}, &Pairs::value_type::first);
  const auto repeated = std::ranges::unique(request.headers, {}, &Pairs::value_type::first);
  request.headers.erase(repeated.begin(), repeated.end());
}

}  // namespace coterie::s3
