#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/file_descriptor.h"
#include "base/error.h"
#include "base/log.h"

namespace coterie::accounts {

/// Says where a client has connected, and from where.
struct Origin {
  std::string_view door = {};  ///< a constant: "client", "redis" or "admin"
  Address from = {};
};

/// Writes the audit log, with one JSON object on each line. All threads may use it.
class Audit {
 public:
  /// No field may hold a secret.
  struct Entry {
    std::string_view event;
    std::string user = {};
    Origin origin = {};
    std::map<std::string, std::string> details = {};
    std::string result = "ok";  ///< "ok", or the name of an error code
  };

  /// Writes to the file at `path`. Writes to `log` instead if `path` is empty or a write fails.
  Audit(std::string path, const Clock& clock, Log& log);

  /// Opens the audit file. Call this at startup and after log rotation. If it fails, the previous
  /// file stays open.
  [[nodiscard]] Result<void> open();
  void record(const Entry& entry);
  /// Records an event that anybody can cause, such as a failed log-in. Events above the rate limit
  /// (limits::audit_refusals) are only counted.
  void record_limited(const Entry& entry);
  /// Logs how many events record_limited() has left out, once in each period of the rate limit.
  void on_time();

 private:
  const std::string path_;
  const Clock& clock_;
  Log& log_;
  std::recursive_mutex mutex_;
  FileDescriptor file_;
  Instant period_end_;
  unsigned lines_ = 0;
  std::map<std::string, unsigned> lines_by_host_;
  std::uint64_t left_out_ = 0;
};

}  // namespace coterie::accounts
