#pragma once

#include <memory>
#include <string>

#include "base/error.h"
#include "base/log.h"

namespace coterie {

/// A log whose file may be renamed or moved while it is written, as logrotate does.
class RotatedLog : public Log {
 public:
  /// Reopens the log file at its configured path, creating it if necessary. Does nothing if the log
  /// goes to standard error. Any thread may call it, and it does not wait. If the file cannot be
  /// opened, the old file gets the error and stays in use.
  virtual void reopen() = 0;
};

/// Creates a logger based on spdlog. It writes one line per event, with time, level and component,
/// to a file or to standard error. LineFile says what happens if that hangs. Errors: io (the file
/// cannot be opened).
[[nodiscard]] Result<std::unique_ptr<RotatedLog>> make_log(const std::string& level,
                                                           const std::string& file,
                                                           LogFormat format = LogFormat::text);

}  // namespace coterie
