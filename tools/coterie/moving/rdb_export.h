#pragma once

#include "client/client.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/exit_codes.h"

namespace coterie::tool {

/// Writes an RDB file to standard output. The keys come from a snapshot of the cluster. If there is
/// none, the command says why, and reads them one after another at the Redis port.
[[nodiscard]] Exit run_rdb_export(const Arguments& arguments, client::Client& client);

}  // namespace coterie::tool
