#pragma once

#include <memory>
#include <string>

#include "base/error.h"
#include "base/log.h"

namespace coterie {

/// A log whose file may be renamed or moved while it is written, as logrotate does.
class RotatedLog : public Log {
 public:
  /// Opens the log file again under its configured name, and creates it if it does not exist. Does
  /// nothing if the log goes to standard error. May be called from any thread. Errors: io (the file
  /// cannot be opened; the log continues in the old one).
  [[nodiscard]] virtual Result<void> reopen() = 0;
};

/// Makes a log with spdlog. Each event is one line with time, level and component, in a file or on
/// standard error. Errors: io (the file cannot be opened).
[[nodiscard]] Result<std::unique_ptr<RotatedLog>> make_log(const std::string& level,
                                                           const std::string& file,
                                                           LogFormat format = LogFormat::text);

}  // namespace coterie
