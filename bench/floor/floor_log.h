#pragma once

#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

#include "base/env/posix/file_descriptor.h"
#include "base/error.h"
#include "bench/machine/synced_file.h"

namespace coterie::bench {

/// Writes and syncs one batch at a time, on a thread of its own.
class FloorLog {
 public:
  explicit FloorLog(SyncedFile file);

  /// Returns a descriptor that becomes readable when the batch is done.
  [[nodiscard]] int descriptor() const { return done_.get(); }
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  /// Starts to write a batch, which must not be empty. The log must not be busy.
  void start(std::string batch);
  /// Returns the outcome of the batch. Call it when descriptor() is readable.
  [[nodiscard]] Result<void> finish();

 private:
  void work(const std::stop_token& stop);

  SyncedFile file_;
  FileDescriptor done_;
  bool is_busy_ = false;
  std::mutex mutex_;  // guards batch_ and outcome_
  std::condition_variable_any has_batch_;
  std::string batch_;
  Result<void> outcome_;
  std::jthread thread_;
};

}  // namespace coterie::bench
