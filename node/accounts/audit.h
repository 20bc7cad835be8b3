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
    std::string result = "ok";  ///< or the name of an error code
  };

  /// If `path` is empty, the lines go to `log`. So do the lines that the file does not take.
  Audit(std::string path, const Clock& clock, Log& log);

  /// Opens the file, at the start or after it was moved away. After an error the old one stays
  /// open.
  [[nodiscard]] Result<void> open();
  void record(const Entry& entry);
  /// Records an event that anybody can cause. Beyond limits::audit_refusals, it is only counted.
  void record_limited(const Entry& entry);
  /// Once in each period, records how many events were only counted.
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
