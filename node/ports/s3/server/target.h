#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/index/records.h"

namespace coterie::s3 {

/// The bucket and the object that a request names. Either may be empty.
struct Target {
  std::string bucket = {};
  std::string name = {};
  bool is_host_style = false;  ///< true if the header Host names the bucket, and not the path
  std::optional<VersionId> version = {};
};

/// For `domains`, see Context. It does not check the bucket's name.
[[nodiscard]] Outcome<Target> target_of(const Request& request,
                                        std::span<const std::string> domains);
/// Reads the header x-amz-copy-source. If `has_plus_for_space`, it decodes the name like a query.
[[nodiscard]] Outcome<Target> copy_source_of(const Request& request, bool has_plus_for_space);
/// Reads the id of a version. `text` may be null.
[[nodiscard]] Outcome<std::optional<VersionId>> version_of(const std::string* text);

/// Returns the hosts that the client may have used before a proxy. The likeliest is first.
[[nodiscard]] std::vector<std::string> hosts_before_proxy(const Request& request);
/// Returns the whole URL of the object, as the client has reached it.
[[nodiscard]] std::string url_of(const Request& request, const Target& target, bool is_encrypted);

[[nodiscard]] Outcome<void> check_object_name(std::string_view name);

}  // namespace coterie::s3
