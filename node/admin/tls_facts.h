#pragma once

#include <vector>

#include "base/env/tls_status.h"
#include "node/admin/verdict.h"

namespace coterie::admin {

class Page;

/// Adds the problems of this node's own certificates. Refused connections are not among them,
/// because any stranger can cause those.
void judge_tls(const Facts& facts, std::vector<Problem>& out);
void write_tls(Page& page, const TlsStatus& tls);

}  // namespace coterie::admin
