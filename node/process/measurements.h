#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_worker.h"
#include "node/process/drives.h"
#include "node/service/activity/process_use.h"

namespace coterie {

/// Measures the disks and the process for the control loop. Such calls block while a mount hangs.
/// So each disk has a thread of its own, and so do the kernel's files. A disk that hangs keeps its
/// last figures.
class Measurements {
 public:
  /// Takes the first figures, and blocks for that. The references must outlive this object.
  Measurements(UvLoop& loop, const Drives& drives);

  /// Takes new figures. Calls `done` when they are there, or after limits::measure_timeout.
  void refresh(std::move_only_function<void()> done);

  /// See Drives::space().
  [[nodiscard]] std::filesystem::space_info space() const;
  [[nodiscard]] std::vector<std::string> unused_folders() const;
  [[nodiscard]] const activity::ProcessUse& process() const { return process_; }
  [[nodiscard]] std::uint64_t resident_bytes() const { return resident_bytes_; }

 private:
  /// Runs on a thread, and returns what the loop must do with its figures.
  using Measure = std::function<std::function<void()>()>;
  struct Source {
    Measure measure;
    std::unique_ptr<UvWorker> worker;
    bool is_running = false;
  };

  void add(Measure measure);
  void begin_round();
  void end_round();

  UvLoop& loop_;
  const Drives& drives_;
  std::vector<Drives::Figures> disks_;
  activity::ProcessUse process_;
  std::uint64_t resident_bytes_ = 0;
  // The callers' own limits bound these two lists.
  std::vector<std::move_only_function<void()>> served_;   // by the running round
  std::vector<std::move_only_function<void()>> waiting_;  // for the next round
  std::uint64_t round_ = 0;
  std::size_t awaited_ = 0;
  TimerId timer_;
  std::deque<Source> sources_;
};

}  // namespace coterie
