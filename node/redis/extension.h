#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "node/redis/context.h"

namespace coterie {
class Mailbox;
class Shard;
}  // namespace coterie

namespace coterie::redis {

/// Serves a family of commands that do not work on single keys. Each shard has its own object.
class Extension {
 public:
  virtual ~Extension() = default;

  /// Executes a command that has no Command::run. Its number of words is already checked. Returns
  /// false if it belongs to another family. Otherwise calls `done` exactly once, during this call
  /// or after it. No other command of the connection runs meanwhile.
  /// `words` is valid during the call, `caller` until forget(). `done` may outlive the connection.
  virtual bool execute(const Command& command, Words words, Caller& caller, Done& done) = 0;

  /// Gets each command whose name begins with "eval" before it is executed, and may replace its
  /// words. The new words must stay valid until the next call.
  virtual Refusable<void> rewrite(std::vector<BytesView>& /*words*/) { return {}; }

  /// Called when a connection ends or sends RESET.
  virtual void forget(Caller& /*caller*/) {}
};

using Extensions = std::vector<std::unique_ptr<Extension>>;

/// Makes the extensions of one shard, on its thread. Other threads reach that thread through the
/// mailbox, which runs no task after the extensions have been destroyed.
using MakeExtensions = std::function<Extensions(Context&, Shard&, const std::shared_ptr<Mailbox>&)>;

/// Call this once for a node. The result holds the state that its shards share.
[[nodiscard]] MakeExtensions extensions_of_node();

}  // namespace coterie::redis
