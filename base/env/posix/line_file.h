#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "base/error.h"

namespace coterie {

/// Appends lines to a file or to standard error. A thread of its own makes the system calls, so a
/// file system that hangs or a pipe that nobody reads stops no other thread. Thread-safe.
///
/// While the file keeps up, a line is written when append() returns. So a crash loses no line.
class LineFile {
 public:
  /// The callbacks run on the file's thread, and may call append(). Each may be empty.
  struct Options {
    std::string path;  ///< empty for standard error
    int flags = 0;     ///< further flags for open(2)
    mode_t mode = 0666;
    /// Gets each line that could not be written.
    std::function<void(const std::string& line)> on_unwritten = {};
    /// Called when the file has caught up after it has dropped lines.
    std::function<void(std::uint64_t lines)> on_dropped = {};
    /// Called if reopen() has failed. The old file then stays in use.
    std::function<void(const Error&)> on_reopen_error = {};
  };

  /// Opens the file, and makes it if it is missing. This call blocks. Errors: io.
  [[nodiscard]] static Result<std::unique_ptr<LineFile>> open(Options options);
  ~LineFile() { close(); }
  LineFile(const LineFile&) = delete;
  LineFile& operator=(const LineFile&) = delete;

  /// Appends a line, which includes its line feed. Waits at most limits::line_timeout. Returns
  /// false if the line is dropped, because limits::waiting_line_bytes are waiting already.
  bool append(std::string line);
  /// Lets later lines go to the file that has the path now, as log rotation needs. Does not wait.
  void reopen();
  /// Waits at most limits::last_lines_timeout for the remaining lines. No callback runs afterwards.
  /// Only the owner of this object may call it.
  void close();

 private:
  struct Shared;
  explicit LineFile(std::shared_ptr<Shared> shared);

  std::shared_ptr<Shared> shared_;  // a thread that hangs outlives this object
  std::thread thread_;
};

}  // namespace coterie
