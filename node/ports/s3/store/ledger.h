#pragma once

#include <mutex>

#include "base/instant.h"
#include "base/limits/s3_limits.h"
#include "node/common/file_status.h"

namespace coterie::s3 {

/// Holds the FileStatus of a node. Thread-safe.
class Ledger {
 public:
  template <class Change>
  void update(const Change& change) {
    const std::scoped_lock lock(mutex_);
    change(status_);
  }
  [[nodiscard]] FileStatus status() const {
    const std::scoped_lock lock(mutex_);
    return status_;
  }
  /// Says that a disk of this node is full, or that a full disk has refused one of its uploads.
  void note_full_disk(Instant now) {
    const std::scoped_lock lock(mutex_);
    hurried_until_ = now + limits::s3_full_disk_memory;
  }
  /// Sets and returns FileStatus::is_hurried.
  bool update_hurry(Instant now) {
    const std::scoped_lock lock(mutex_);
    return status_.is_hurried = now < hurried_until_;
  }

 private:
  mutable std::mutex mutex_;
  FileStatus status_;
  Instant hurried_until_ = Instant::min();
};

}  // namespace coterie::s3
