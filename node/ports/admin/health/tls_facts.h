#pragma once

#include <vector>

#include "base/env/tls/tls_status.h"
#include "node/ports/admin/health/verdict.h"

namespace coterie::admin {

class Page;

/// Adds any problems with this node's own certificates to `out`. Refused connections do not count
/// as problems, because anyone on the network can cause them.
void judge_tls(const Facts& facts, std::vector<Problem>& out);
void write_tls(Page& page, const TlsStatus& tls);

}  // namespace coterie::admin
