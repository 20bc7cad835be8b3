#pragma once

#include <chrono>
#include <mutex>
#include <string>
#include <utility>

#include "bench/verify/judge/history.h"

namespace coterie::bench::verify {

/// Holds the clock of a run, and adds the operations of all threads to its history.
class Recorder {
 public:
  explicit Recorder(History& history) : history_(history) {}

  /// Call it only before the first operation.
  void restart_clock() { began_ = std::chrono::steady_clock::now(); }
  [[nodiscard]] Micros now() const {
    return std::chrono::floor<std::chrono::microseconds>(std::chrono::steady_clock::now() - began_)
        .count();
  }

  void add(Operation operation, const std::string& error = "") {
    const std::scoped_lock lock(mutex_);
    std::string& first_error = history_.parts[operation.part].first_error;
    if (first_error.empty()) first_error = error;
    history_.operations.push_back(std::move(operation));
  }

  [[nodiscard]] bool is_full() const {
    const std::scoped_lock lock(mutex_);
    return history_.operations.size() >= operations_most;
  }

 private:
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  mutable std::mutex mutex_;
  History& history_;
};

}  // namespace coterie::bench::verify
