#pragma once

#include <vector>

#include "node/ports/admin/health/verdict.h"

namespace coterie::admin {

/// Reports a problem if too few voters are available to decide a new epoch.
void judge_voters(const Facts& facts, const Availability& now, std::vector<Problem>& out);

}  // namespace coterie::admin
