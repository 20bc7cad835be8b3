#pragma once

#include <optional>

#include "client/client.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/exit_codes.h"
#include "tools/coterie/files/byte_source.h"

namespace coterie::tool {

/// Returns true if the options, the file's name or its first bytes say that it is an RDB file.
[[nodiscard]] bool is_rdb_file(const Arguments& arguments, ByteSource& file);

/// Imports an RDB file, or without `file` the server whose URL is in the arguments. A dry run
/// has no `client`, and only says what it would do.
[[nodiscard]] Exit run_redis_import(const Arguments& arguments, std::optional<ByteSource> file,
                                    client::Client* client);

}  // namespace coterie::tool
