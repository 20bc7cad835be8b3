#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/env/posix/system.h"
#include "client/client.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/changes/durable_files.h"
#include "tools/coterie/changes/sink.h"
#include "tools/coterie/exit_codes.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// A sink, and the place of its cursor. If `cursor_file` and `own_cursor` are both unset, the
/// cursor is saved only with --reader, in the cluster.
struct Target {
  std::unique_ptr<Sink> sink{};
  std::optional<CursorFile> cursor_file{};
  /// Set if the sink stores the cursor with its data. --reader then only publishes it.
  std::optional<Bytes> own_cursor{};
  /// Tells the user how to get rid of a damaged cursor.
  std::string how_to_reset{};
};

/// Returns the patience that --follow and --retry-for ask for.
[[nodiscard]] inline Patience patience_of(const FeedChoice& choice,
                                          const Interruption& interruption) {
  return {interruption, choice.follows, choice.retry_for_s};
}

/// Writes the feed of a bucket to `target` until the reader has caught up, or with --follow until a
/// signal arrives. Saves the cursor each time that the sink has flushed.
[[nodiscard]] Result<void> follow_feed(const Arguments& arguments, client::Client& client,
                                       Target& target, const Interruption& interruption);

/// Returns the outcome of a command that could not begin to read. If a signal has ended its wait,
/// that is no error.
[[nodiscard]] Result<void> failed_start(const Error& error, const Interruption& interruption);

/// Adds advice to an error about a damaged cursor, or about the grants of a named reader.
[[nodiscard]] Error with_advice(Error error, const Arguments& arguments, const Target& target);

/// Reports how a command has ended. A signal is the normal end of a command that follows a feed.
/// Any other command is terminated by it.
[[nodiscard]] Exit end_feed_command(const Arguments& arguments, const Result<void>& outcome,
                                    const Interruption& interruption);

}  // namespace coterie::tool
