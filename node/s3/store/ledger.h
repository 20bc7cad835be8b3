#pragma once

#include <mutex>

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

 private:
  mutable std::mutex mutex_;
  FileStatus status_;
};

}  // namespace coterie::s3
