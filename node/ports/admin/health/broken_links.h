#pragma once

#include <vector>

#include "node/ports/admin/health/verdict.h"

namespace coterie::admin {

/// Adds a problem for each node whose peer port other live nodes cannot reach, and for each node
/// that keeps answering late.
void judge_links(const Facts& facts, std::vector<Problem>& out);

}  // namespace coterie::admin
