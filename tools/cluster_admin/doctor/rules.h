#pragma once

#include <string>
#include <vector>

#include "tools/cluster_admin/doctor/examination.h"

namespace coterie::admin_tool::doctor {

struct Diagnosis {
  std::vector<Finding> findings;         ///< the problems that were found, the most severe first
  std::vector<std::string> unchecked;    ///< says which checks could not be made, and why
  std::vector<std::string> builds = {};  ///< the versions and commits that the nodes run
};

/// Runs all checks of `doctor`. A healthy cluster has no findings, whether it is busy or idle.
[[nodiscard]] Diagnosis diagnose(const Examination& cluster);

}  // namespace coterie::admin_tool::doctor
