#pragma once

#include <vector>

#include "node/ports/s3/formats/xml.h"
#include "node/ports/s3/index/records.h"

namespace coterie::s3 {

/// Reads a LifecycleConfiguration, and returns its enabled rules. A rule without an ID gets one in
/// `document`. It refuses an unknown element, because ignoring a filter would delete too much.
[[nodiscard]] Outcome<std::vector<Rule>> read_lifecycle(Element& document);

}  // namespace coterie::s3
