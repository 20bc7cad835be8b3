#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "node/ports/redis/server/context.h"
#include "node/service/change_numbers.h"
#include "redis_formats/catalog_records.h"

namespace coterie {
class Shard;
}  // namespace coterie

namespace coterie::redis {

/// The libraries that an FCALL in a transaction sees, after the FUNCTION commands before it.
struct QueuedLibraries {
  /// The commands that `libraries` does not reflect yet, encoded by append_command().
  std::vector<Bytes> changes;
  std::optional<Libraries> libraries;  ///< nullopt until an FCALL follows a change
};

/// Handles a family of Redis commands that do not operate on individual keys. Each shard has its
/// own instance.
class Extension {
 public:
  virtual ~Extension() = default;

  /// Executes a command that has no handler of its own in the command table. The argument count has
  /// already been checked. Returns false if this extension does not handle the command. Otherwise
  /// calls `done` exactly once, during or after this call; until then, no other command runs on the
  /// connection. `words` is valid only during the call, and `caller` until forget(). `done` may
  /// outlive the connection.
  virtual bool execute(const Command& command, Words words, Caller& caller, Done& done) = 0;

  /// Returns false if the extension must read something before this command, such as a script. The
  /// command has not been checked yet, and may be any command.
  virtual bool is_ready_for(Words /*words*/) { return true; }
  /// Reads what is_ready_for() has missed, and calls `done` with an empty answer. The command is
  /// then executed, whatever the result.
  virtual void prepare(Words /*words*/, Done done) { done({}); }

  /// Lets the extension change a command that runs a script before it is executed, for
  /// example to turn EVALSHA into EVAL. The new `words` must stay valid until the next call.
  /// `queued` is null outside a transaction.
  virtual Refusable<void> rewrite(std::vector<BytesView>& /*words*/, QueuedLibraries* /*queued*/) {
    return {};
  }

  /// Drops the extension's state for a connection. Called when the connection ends or sends RESET.
  virtual void forget(Caller& /*caller*/) {}
};

using Extensions = std::vector<std::unique_ptr<Extension>>;

/// Makes the extensions of one shard, on its thread. All shards of a node share `numbers`.
[[nodiscard]] Extensions make_extensions(Context& context, Shard& shard,
                                         const std::shared_ptr<service::ChangeNumbers>& numbers,
                                         CpuClock cpu_clock);

}  // namespace coterie::redis
