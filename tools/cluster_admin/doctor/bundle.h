#pragma once

#include <string>
#include <vector>

#include "base/error.h"

namespace coterie::admin_tool::doctor {

struct BundlePart {
  std::string node{};  ///< the id of the node, or empty if the part describes the cluster
  std::string name;
  Result<std::string> text;  ///< a JSON document, or lines of metrics
};

/// Combines the parts of a bundle into one JSON document, omitting all fields that contain record
/// keys. Parts that could not be collected are listed under "missing".
[[nodiscard]] std::string bundle_document(const std::vector<BundlePart>& parts);

}  // namespace coterie::admin_tool::doctor
