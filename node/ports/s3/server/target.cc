#include "node/ports/s3/server/target.h"

#include <algorithm>

#include "base/limits/s3_limits.h"
#include "base/text/name_rules.h"
#include "base/utf8.h"
#include "node/config/host_rules.h"

namespace coterie::s3 {
namespace {

/// Returns what the first proxy has noted as `host` or `proto`, or an empty text.
std::string forwarded(const Request& request, const std::string& what) {
  const std::string_view plain = cut_at(request.header("x-forwarded-" + what), ',').first;
  if (!plain.empty()) return std::string(trimmed(plain));
  for (const auto piece : pieces_of(cut_at(request.header("forwarded"), ',').first, ';')) {
    const auto [name, value] = cut_at(piece, '=');
    if (lower_case(name) == what) return std::string(unquoted(value));
  }
  return {};
}

std::string without_port(std::string_view host) {
  const std::size_t colon = host.rfind(':');
  return std::string(host.substr(0, host.ends_with(']') ? std::string_view::npos : colon));
}

}  // namespace

Outcome<void> check_object_name(std::string_view name) {
  if (name.size() > limits::s3_name_bytes) return refusal(Fault::key_too_long);
  if (!is_utf8(name) || name.contains('\0')) return refusal(Fault::invalid_uri);
  return {};
}

Outcome<Target> target_of(const Request& request, std::span<const std::string> domains) {
  const auto path = percent_decoded(std::string_view(request.raw_path).substr(1));
  if (!path) return refusal(Fault::invalid_uri);
  const std::string host = host_of(request.header("host"));
  std::size_t longest = 0;
  for (const std::string& domain : domains) {
    if (('.' + host).ends_with('.' + domain)) longest = std::max(longest, domain.size());
  }
  Target out{.name = *path, .is_host_style = longest != 0 && longest < host.size()};
  if (out.is_host_style) {
    out.bucket = host.substr(0, host.size() - longest - 1);
  } else {
    std::tie(out.bucket, out.name) = cut_at(*path, '/');
  }
  if (out.bucket.empty() && !out.name.empty()) return refusal(Fault::invalid_bucket_name);
  if (auto fine = check_object_name(out.name); !fine) return std::unexpected(fine.error());
  const auto version = version_of(find_value(request.query, "versionId"));
  if (!version) return std::unexpected(version.error());
  out.version = *version;
  return out;
}

Outcome<Target> copy_source_of(const Request& request, bool has_plus_for_space) {
  const auto [written, query] = cut_at(request.header("x-amz-copy-source"), '?');
  if (!query.empty() && !query.starts_with("versionId=")) {
    return refusal(Fault::invalid_argument, "write a ? in the name of x-amz-copy-source as %3F");
  }
  const std::string id(cut_at(query, '=').second);
  const auto version = version_of(query.empty() ? nullptr : &id);
  if (!version) return std::unexpected(version.error());
  std::string encoded_path(written);
  if (has_plus_for_space) std::ranges::replace(encoded_path, '+', ' ');
  const std::string path = percent_decoded(encoded_path).value_or("");
  const auto [bucket, name] =
      cut_at(std::string_view(path).substr(path.starts_with('/') ? 1 : 0), '/');
  if (name.empty() || !check_object_name(name)) {
    return refusal(Fault::invalid_argument,
                   "x-amz-copy-source must be bucket/name, percent-encoded");
  }
  if (!is_s3_bucket_name(bucket)) return refusal(Fault::no_such_bucket);
  return Target{std::string(bucket), std::string(name), false, *version};
}

Outcome<std::optional<VersionId>> version_of(const std::string* text) {
  if (text == nullptr) return std::nullopt;
  const VersionId id = whole_number(*text, 16).value_or(null_version);
  if (version_text(id) == *text) return id;
  return refusal(Fault::invalid_argument,
                 "the id of a version has 16 hexadecimal digits, or is null");
}

std::vector<std::string> hosts_before_proxy(const Request& request) {
  std::string host = forwarded(request, "host");
  if (host.empty()) host = request.header("host");
  const std::string bare = without_port(host);
  const std::string_view port = request.header("x-forwarded-port");
  if (!whole_number(port)) return {host, bare};
  const std::string with_port = bare + ':' + std::string(port);
  if (host == bare && port != "80" && port != "443") return {with_port, host};
  return {host, bare, with_port};
}

std::string url_of(const Request& request, const Target& target, bool is_encrypted) {
  const std::string scheme = lower_case(forwarded(request, "proto"));
  if (scheme == "http" || scheme == "https") is_encrypted = scheme == "https";
  return (is_encrypted ? "https://" : "http://") + hosts_before_proxy(request).front() +
         url_path(target.is_host_style ? target.name : target.bucket + '/' + target.name);
}

}  // namespace coterie::s3
