#pragma once

#include "client/client.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/exit_codes.h"
#include "tools/coterie/interruption.h"

namespace coterie::tool {

// Each function runs one command and prints its result.

[[nodiscard]] Exit run_get(const Arguments& arguments, client::Client& client);
[[nodiscard]] Exit run_put(const Arguments& arguments, client::Client& client);
[[nodiscard]] Exit run_remove(const Arguments& arguments, client::Client& client);
/// Runs `delete` with --all, --from, --to or --prefix.
[[nodiscard]] Exit run_remove_range(const Arguments& arguments, client::Client& client);
/// Runs put with --if-absent or --if-revision.
[[nodiscard]] Exit run_conditional_put(const Arguments& arguments, client::Client& client,
                                       Bytes value);
[[nodiscard]] Exit run_add(const Arguments& arguments, client::Client& client);
/// Runs a command that changes a key of a merging bucket.
[[nodiscard]] Exit run_typed(const Arguments& arguments, client::Client& client);
[[nodiscard]] Exit run_watch(const Arguments& arguments, client::Client& client);
[[nodiscard]] Exit run_changes(const Arguments& arguments, client::Client& client,
                               const Interruption& interruption);
[[nodiscard]] Exit run_analyze(const Arguments& arguments, client::Client& client,
                               const Interruption& interruption);
/// Runs the `lock` or `elect` command. If the command starts a child program, the result may be
/// that program's exit code.
[[nodiscard]] Exit run_with_lock(const Arguments& arguments);
[[nodiscard]] Exit run_import_or_compare(const Arguments& arguments, client::Client& client);
/// Returns true for `import --follow` and `import kafka://`, which run_collect() runs.
[[nodiscard]] bool is_collecting(const Arguments& arguments);
[[nodiscard]] Exit run_collect(Arguments arguments);
/// Runs `import --dry-run`, which does not contact the cluster.
[[nodiscard]] Exit run_dry_import(const Arguments& arguments);
[[nodiscard]] Exit run_export(const Arguments& arguments, client::Client& client);
[[nodiscard]] Exit run_find(const Arguments& arguments, client::Client& client);
/// Prints a warning if no sort key can lie in the range of `export`.
void warn_of_empty_range(const Arguments& arguments);
/// Prints a warning if `find` seems to have found nothing because of a mistake.
void explain_no_match(const Arguments& arguments, client::Client& client);

[[nodiscard]] client::Key key_of(const Arguments& arguments);
[[nodiscard]] client::Range range_of(const Arguments& arguments);

/// Prints an error on standard error. With --json, also prints it as JSON on standard output.
/// Returns the exit code for this error.
Exit complain(const Arguments& arguments, const Error& error);

}  // namespace coterie::tool
