#pragma once

#include <string>
#include <string_view>

#include "tools/coterie/exit_codes.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// Prints "coterie: " and the text as a line on standard error.
void tell(const std::string& text);

/// Returns true if the program that reads standard output has ended, as `head` does in `coterie
/// export | head`.
[[nodiscard]] bool is_reader_gone();

/// Writes lines to standard output, without a buffer. It waits for a slow reader, and a command
/// that follows also waits for room on the disk. Errors: `closed` if the reader is gone, even for
/// an empty text; `unavailable` if a signal has ended the wait; `io`.
[[nodiscard]] Result<void> print_now(std::string_view text, const Patience& patience);

/// Writes lines to a pipe or a device, and waits for a slow reader as print_now() does.
[[nodiscard]] Result<void> write_to_pipe(int pipe, const std::string& name, std::string_view text,
                                         const Patience& patience);

/// Flushes standard output and returns the program's exit code: normally `exit`, but `failed` if
/// the command succeeded and its output was lost, for example on a full disk. If the reader has
/// closed the pipe, the program is terminated by SIGPIPE.
[[nodiscard]] Exit finish_output(Exit exit);

}  // namespace coterie::tool
