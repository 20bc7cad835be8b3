#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/error.h"
#include "base/instant.h"
#include "client/tool/interruption.h"

namespace coterie::tool {

/// The pause before a failed request is repeated.
inline constexpr std::chrono::milliseconds outage_retry_pause{200};
/// A lasting outage is shown again after this time.
inline constexpr std::chrono::minutes outage_reminder_pause{5};

/// How long a command waits for a server that is away.
struct Patience {
  /// A command that follows its input waits for ever. Other commands wait for `retry_for_s`.
  Patience(const Interruption& signals, bool follows, std::int64_t retry_for_s)
      : interruption(&signals) {
    if (!follows) retry_for = std::chrono::seconds(retry_for_s);
  }
  [[nodiscard]] bool is_interrupted() const { return interruption->signal() != 0; }

  const Interruption* interruption;
  std::optional<Duration> retry_for;
};

/// Returns true if waiting for a server may end the error. A full disk or a closed pipe on this
/// machine ends the command instead.
[[nodiscard]] bool is_passing(const Error& error);

/// Tells the user that a server is away, and that it is back.
class Outage {
 public:
  /// `subject` is what the command waits for, such as "the cluster".
  Outage(std::string subject, const Patience& patience)
      : subject_(std::move(subject)), patience_(patience) {}

  /// Notes a try that has failed. Returns `unavailable` if the caller should give up.
  [[nodiscard]] Result<void> failed(const std::string& why);
  /// Notes a try that has succeeded.
  void end();
  /// Repeats `attempt` while its error is passing and the patience lasts. Unless --retry-for is 0,
  /// there is always a second attempt, however long the first one took.
  [[nodiscard]] Result<void> insist(const std::function<Result<void>()>& attempt);

 private:
  std::string subject_;
  Patience patience_;
  std::optional<Instant> since_;
  std::optional<Instant> shown_;
};

}  // namespace coterie::tool
