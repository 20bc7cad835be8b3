#pragma once

#include <vector>

#include "node/admin/health/verdict.h"

namespace coterie::admin {

/// Reports settings that differ between the members' files, or that the epoch contradicts.
void judge_settings(const Facts& facts, std::vector<Problem>& out);

}  // namespace coterie::admin
