#include "node/s3/server/target.h"

#include <algorithm>

#include "base/s3_limits.h"
#include "base/text/name_rules.h"
#include "base/utf8.h"
#include "node/config/host_rules.h"

namespace coterie::s3 {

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
  return out;
}

Outcome<Target> copy_source_of(const Request& request) {
  const auto [encoded_path, query] = cut_at(request.header("x-amz-copy-source"), '?');
  if (!query.empty() && query != "versionId=null") {
    return refusal(Fault::not_implemented, "Coterie does not implement versions");
  }
  const std::string path = percent_decoded(encoded_path).value_or("");
  const auto [bucket, name] =
      cut_at(std::string_view(path).substr(path.starts_with('/') ? 1 : 0), '/');
  if (name.empty() || !check_object_name(name)) {
    return refusal(Fault::invalid_argument,
                   "x-amz-copy-source must be bucket/name, percent-encoded");
  }
  if (!is_s3_bucket_name(bucket)) return refusal(Fault::no_such_bucket);
  return Target{std::string(bucket), std::string(name)};
}

}  // namespace coterie::s3
