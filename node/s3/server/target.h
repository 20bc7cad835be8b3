#pragma once

#include <span>
#include <string>
#include <string_view>

#include "node/s3/formats/http.h"

namespace coterie::s3 {

/// The bucket and the object that a request names. Either may be empty.
struct Target {
  std::string bucket = {};
  std::string name = {};
  bool is_host_style = false;  ///< true if the header Host names the bucket, and not the path
};

/// For `domains`, see Context. It does not check the bucket's name.
[[nodiscard]] Outcome<Target> target_of(const Request& request,
                                        std::span<const std::string> domains);
/// Reads the header x-amz-copy-source.
[[nodiscard]] Outcome<Target> copy_source_of(const Request& request);

[[nodiscard]] Outcome<void> check_object_name(std::string_view name);

}  // namespace coterie::s3
