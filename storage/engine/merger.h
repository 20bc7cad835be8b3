#pragma once

#include <functional>
#include <string>

#include "base/lifeline.h"
#include "storage/engine/compactor.h"
#include "storage/engine/log_store_options.h"
#include "storage/single_timer.h"

namespace coterie {

/// Runs the table's background work on the checkpoint thread. It submits one step at a time, so
/// checkpoints go on in between. Call all methods on the shard's event loop.
class Merger {
 public:
  struct Hooks {
    /// Called after a step that has done something, or has failed.
    std::function<void()> on_step;
    /// Begins a compaction, unless one is under way.
    std::function<void()> compact;
  };
  Merger(const LogStoreParts& parts, const Compactor& compactor, Duration retry, Hooks hooks);
  Merger(const Merger&) = delete;
  Merger& operator=(const Merger&) = delete;

  /// Begins a step if the table wants one. This is cheap enough for each turn of the loop.
  void look();
  /// Converts the table if an earlier release wrote it. A conversion that fails is repeated.
  void convert();
  void stop();
  /// Returns why the last step or the conversion has failed, or an empty string.
  [[nodiscard]] std::string trouble() const;

 private:
  Table& table_;
  Worker& worker_;
  const Compactor& compactor_;
  const Duration retry_;
  const Hooks hooks_;
  bool is_busy_ = false;
  std::string trouble_;
  SingleTimer pause_;
  SingleTimer conversion_timer_;
  Lifeline lifeline_;
};

}  // namespace coterie
