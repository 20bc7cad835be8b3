#pragma once

#include "client/tool/exit_codes.h"

namespace coterie::tool {

/// Returns true if the program that reads standard output has ended, as `head` does in `coterie
/// export | head`.
[[nodiscard]] bool is_reader_gone();

/// Flushes standard output and returns the program's exit code: normally `exit`, but `failed` if
/// the command succeeded and its output was lost, for example on a full disk. If the reader has
/// closed the pipe, the program is terminated by SIGPIPE.
[[nodiscard]] Exit finish_output(Exit exit);

}  // namespace coterie::tool
