#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <string>

#include "base/bytes.h"
#include "base/env/file.h"
#include "base/env/worker.h"
#include "base/error.h"

namespace coterie {

/// Lets an event loop use files without waiting for them. The jobs run on a worker, in the order in
/// which they were given. All methods and callbacks run on the loop.
///
/// If the file system hangs, the waiting jobs fail with `io`, and so does each new job until the
/// worker has returned. As after a failed sync, a job that has failed may still take effect.
class FileJobs {
 public:
  /// Runs on the worker's thread, perhaps after this object is gone. So it must own its data.
  using Job = std::move_only_function<Result<void>(FileSystem&)>;
  using Done = std::move_only_function<void(Result<void>)>;

  /// `worker` has one thread. Without it, each job and its callback run within the call. Do not
  /// move this object once it has a job.
  explicit FileJobs(FileSystem& files, Worker* worker = nullptr) : files_(files), worker_(worker) {}

  /// Calls `done` once, during this call or later. Errors: those of the job, io, overloaded.
  void run(Job job, Done done);
  /// Runs replace_file() as a job.
  void replace(std::string path, Bytes content, Done done);
  /// Calls `done` when all earlier jobs have ended. Their errors do not reach it. Errors: io,
  /// overloaded.
  void wait(Done done);

  /// Call this once a second. The class reads no clock, so a pause of the process is no hang.
  void tick();
  [[nodiscard]] bool is_idle() const { return running_ == 0; }
  [[nodiscard]] bool is_hung() const { return is_hung_; }
  /// Returns the files for calls that block. Use it only before the loop runs.
  [[nodiscard]] FileSystem& blocking() const { return files_; }

 private:
  void finish(Result<void> result);

  FileSystem& files_;
  Worker* worker_;
  std::deque<Done> waiting_;  // the callbacks of the running jobs; empty during a hang
  std::size_t running_ = 0;
  unsigned quiet_ticks_ = 0;  // since a job has returned
  bool is_hung_ = false;
};

}  // namespace coterie
