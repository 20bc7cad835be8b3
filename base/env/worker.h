#pragma once

#include <functional>

namespace coterie {

/// A background thread for work that would block an event loop, such as fsync and checkpoints.
class Worker {
 public:
  virtual ~Worker() = default;
  /// Runs `work` on the worker thread after all previously submitted work, then runs `done` on the
  /// event loop. The two may share data, which the loop must not touch until `done` runs. Call this
  /// on the loop's thread. The destructor waits for submitted work to finish, but skips the `done`
  /// callbacks.
  virtual void submit(std::move_only_function<void()> work,
                      std::move_only_function<void()> done) = 0;
};

}  // namespace coterie
