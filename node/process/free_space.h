#pragma once

#include <cstdint>

#include "base/env/alarm.h"
#include "base/env/file.h"
#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_worker.h"

namespace coterie {

/// Knows the free space of a shard's disk. The store asks after every log write, and a mount that
/// hangs would block it. So another thread measures: ten times a second while the store asks, and
/// otherwise once a second.
class FreeSpace {
 public:
  /// Takes the first figure, and blocks for that. The references must outlive this object.
  FreeSpace(UvLoop& loop, const FileSystem& files);

  /// Returns the last figure, or UINT64_MAX if the disk gives none. Call this on the loop.
  [[nodiscard]] std::uint64_t bytes();

 private:
  void measure();
  void note(std::uint64_t bytes);

  const Clock& clock_;
  const FileSystem& files_;
  std::uint64_t bytes_ = 0;
  Instant fresh_until_;  // Instant::max() while the worker measures
  Alarm alarm_;
  UvWorker worker_;
};

}  // namespace coterie
