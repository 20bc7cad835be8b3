#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/env/posix/system.h"
#include "client/client.h"
#include "client/tool/arguments.h"
#include "client/tool/changes/durable_files.h"
#include "client/tool/changes/sink.h"
#include "client/tool/exit_codes.h"
#include "client/tool/interruption.h"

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

/// Returns true if waiting for the cluster may end the error. A full disk or a closed pipe on this
/// machine ends the command instead.
[[nodiscard]] bool is_passing(const Error& error);

/// Shows a lasting problem on standard error once, and measures how long it lasts.
class Trouble {
 public:
  /// Notes that the problem is there now. Returns the time since it began.
  Duration note(const Error& error);
  /// Notes that the problem is gone. If there was one, shows `message`.
  void end(const char* message);

 private:
  std::optional<Instant> since_;
  Instant shown_;
};

/// Repeats `attempt` while its error may pass: at most for --retry-for, or for ever if the command
/// follows the feed. A signal ends the attempts.
[[nodiscard]] Result<void> keep_trying(const FeedChoice& choice, const Interruption& interruption,
                                       const std::function<Result<void>()>& attempt);

/// Writes the feed of a bucket to `target` until the reader has caught up, or with --follow until a
/// signal arrives. Saves the cursor each time that the sink has flushed.
[[nodiscard]] Result<void> follow_feed(const Arguments& arguments, client::Client& client,
                                       Target& target, const Interruption& interruption);

/// Adds advice to an error about a damaged cursor, or about the grants of a named reader.
[[nodiscard]] Error with_advice(Error error, const Arguments& arguments, const Target& target);

/// Reports how a command has ended. A signal is the normal end of a command that follows a feed.
/// Any other command is terminated by it.
[[nodiscard]] Exit end_feed_command(const Arguments& arguments, const Result<void>& outcome,
                                    const Interruption& interruption);

}  // namespace coterie::tool
