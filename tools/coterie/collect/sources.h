#pragma once

#include <memory>

#include "tools/coterie/arguments.h"
#include "tools/coterie/collect/source.h"
#include "tools/coterie/outage.h"

/// Each function opens the input that `arguments.file.path` names.
namespace coterie::tool {

/// The number of bytes that one read takes from a pipe or a file.
inline constexpr std::size_t collect_read_bytes = 256U << 10;
/// How long a read waits for new lines.
inline constexpr std::chrono::milliseconds collect_read_wait{25};

/// Reads standard input or a named pipe, until its writers have closed it.
[[nodiscard]] Result<std::unique_ptr<Source>> open_pipe_source(const Arguments& arguments);
/// Reads the files of a path or a pattern while they grow, and those that get such a name later.
[[nodiscard]] Result<std::unique_ptr<Source>> open_log_source(const Arguments& arguments,
                                                              const Patience& patience);
[[nodiscard]] Result<std::unique_ptr<Source>> open_kafka_source(const Arguments& arguments,
                                                                const Patience& patience);

}  // namespace coterie::tool
