#pragma once

#include <vector>

#include "node/ports/admin/health/verdict.h"

namespace coterie::admin {

/// Reports settings that differ between the members' files, or that the epoch contradicts. Also
/// reports members that lack the cluster's mode of accounts, or its last change of users.
void judge_settings(const Facts& facts, std::vector<Problem>& out);

}  // namespace coterie::admin
