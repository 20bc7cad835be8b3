#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/posix/line_file.h"
#include "base/error.h"
#include "base/log.h"

namespace coterie::accounts {

/// The door that a client connected to, and the client's address.
struct Origin {
  std::string_view door = {};  ///< a constant: "client", "redis", "s3", "http" or "admin"
  Address from = {};
};

/// Writes the audit log, one JSON object per line. Thread-safe.
class Audit {
 public:
  /// One event in the audit log. Never put a secret into any of its fields.
  struct Entry {
    std::string_view event;
    std::string user = {};
    Origin origin = {};
    std::map<std::string, std::string> details = {};
    std::string result = "ok";  ///< "ok", or the name of an error code
  };

  /// Writes to the file at `path`. Writes to `log` instead if `path` is empty, a write fails, or
  /// too many lines wait for the file.
  Audit(std::string path, const Clock& clock, Log& log);

  /// Opens the audit file. Call this once, at startup.
  [[nodiscard]] Result<void> open();
  /// Opens the file again, after log rotation. If that fails, the previous file stays open.
  void reopen();
  void record(const Entry& entry);
  /// Records an event that any client can trigger, such as a failed login or a forbidden request.
  /// Events above the rate limit (limits::audit_refusals) are counted but not logged.
  void record_limited(const Entry& entry);
  /// Logs how many audit events the rate limit has suppressed, once per rate limit period.
  void on_time();

 private:
  void log_unwritten(std::string_view line) const;

  const std::string path_;
  const Clock& clock_;
  Log& log_;
  std::recursive_mutex mutex_;
  Instant period_end_;
  unsigned lines_ = 0;
  std::map<std::string, unsigned> lines_by_host_;
  std::uint64_t left_out_ = 0;
  std::unique_ptr<LineFile> file_;  // comes last, because its callbacks use the other members
};

}  // namespace coterie::accounts
