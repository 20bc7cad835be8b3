#pragma once

#include <string>

#include "tools/cluster_admin/doctor/rules.h"

namespace coterie::admin_tool::doctor {

/// Returns the JSON that `cluster-admin doctor --json` prints.
[[nodiscard]] std::string report_document(const Diagnosis& diagnosis);

[[nodiscard]] std::string report_text(const Diagnosis& diagnosis, bool use_color);

}  // namespace coterie::admin_tool::doctor
