#pragma once

#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/env/posix/system.h"
#include "base/error.h"

namespace coterie::tool {

/// How long a command waits for a server that is away.
struct Patience {
  std::optional<Duration> retry_for{};  ///< nullopt means for ever
  /// Returns true after Ctrl-C.
  std::function<bool()> is_interrupted = [] { return false; };
};

/// Tells the user once that a server is away, and once that it is back.
class Outage {
 public:
  /// `server` is the subject of the messages, such as "the cluster".
  Outage(std::string server, Patience patience)
      : server_(std::move(server)), patience_(std::move(patience)) {}

  /// Notes a try that has failed. Returns `unavailable` if the caller should give up.
  [[nodiscard]] Result<void> failed(const std::string& why) {
    const Instant now = SystemClock().now();
    const bool is_new = !since_;
    if (is_new) since_ = now;
    if (patience_.is_interrupted() ||
        (patience_.retry_for && now - *since_ >= *patience_.retry_for)) {
      return fail(ErrorCode::unavailable, server_ + " is still unavailable: " + why);
    }
    if (is_new) {
      std::fprintf(stderr, "coterie: waiting for %s: %s\n", server_.c_str(), why.c_str());
    }
    return {};
  }

  /// Notes a try that has succeeded.
  void end() {
    if (since_) std::fprintf(stderr, "coterie: %s is available again\n", server_.c_str());
    since_.reset();
  }

 private:
  std::string server_;
  Patience patience_;
  std::optional<Instant> since_;
};

}  // namespace coterie::tool
