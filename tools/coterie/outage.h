#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/error.h"
#include "base/instant.h"
#include "client/results.h"
#include "tools/coterie/interruption.h"

namespace coterie::tool {

/// The pause before a failed request is repeated.
inline constexpr std::chrono::milliseconds outage_retry_pause{200};
/// A lasting outage is shown again after this time, or after the second if its cause is new.
inline constexpr std::chrono::minutes outage_reminder_pause{5};
inline constexpr std::chrono::seconds outage_new_cause_pause{15};

/// How long a command waits for a server that is away.
struct Patience {
  /// For a command that waits for ever, and that a signal terminates at once.
  Patience() = default;
  explicit Patience(Duration time) : retry_for(time) {}
  /// A command that follows its input waits for ever. Other commands wait for `retry_for_s`.
  Patience(const Interruption& signals, bool follows, std::int64_t retry_for_s)
      : interruption(&signals) {
    if (!follows) retry_for = std::chrono::seconds(retry_for_s);
  }
  [[nodiscard]] bool is_interrupted() const {
    return interruption != nullptr && interruption->signal() != 0;
  }
  [[nodiscard]] bool follows() const { return !retry_for; }
  /// Returns true if work that has failed for this long may be tried again.
  [[nodiscard]] bool lasts(Duration waited = {}) const {
    return !is_interrupted() && (!retry_for || waited < *retry_for);
  }

  const Interruption* interruption = nullptr;
  std::optional<Duration> retry_for;
};

/// Returns false unless the error comes from a bucket's rate limit. For such an error, sleeps for
/// Error::retry_after_ms or until a signal arrives, and returns true. A rate limit is not an
/// outage: it only slows the command down.
bool wait_out_rate_limit(const Error& error, const Patience& patience = {});

/// Tells the user that a server or a file is unavailable, and that it is back.
class Outage {
 public:
  using IsPassing = std::function<bool(const Error&)>;

  /// `subject` is what the command waits for, such as "the cluster".
  Outage(std::string subject, const Patience& patience)
      : subject_(std::move(subject)), patience_(patience) {}

  /// Notes a try that has failed. Returns `unavailable` if the caller should give up.
  [[nodiscard]] Result<void> failed(const std::string& why);
  /// Notes a try that has succeeded.
  void end();
  /// Repeats a request while its error is passing and the patience lasts. Unless --retry-for is 0,
  /// there is always a second attempt, however long the first one took. The wait for a rate limit
  /// does not count.
  [[nodiscard]] Result<void> insist(const std::function<Result<void>()>& attempt,
                                    const IsPassing& is_passing = client::may_retry);
  /// Like insist(), for work whose second attempt usually finds another node. That attempt follows
  /// at once and without a message, and the first does not count for --retry-for.
  [[nodiscard]] Result<void> fail_over(const std::function<Result<void>()>& attempt,
                                       const IsPassing& is_passing);
  /// Repeats work on a file while it fails with an error `io` that has `retry_after_ms`. Only a
  /// command that follows does this. Other commands get the first error.
  template <class Attempt>
  [[nodiscard]] std::invoke_result_t<Attempt> outlast(const Attempt& attempt) {
    for (;;) {
      auto done = attempt();
      if (done) {
        end();
        return done;
      }
      if (auto waited = wait_for_file(done.error()); !waited)
        return std::unexpected(waited.error());
    }
  }
  [[nodiscard]] bool is_going_on() const { return since_.has_value(); }
  [[nodiscard]] const Patience& patience() const { return patience_; }

 private:
  Result<void> wait_for_file(const Error& error);

  std::string subject_;
  Patience patience_;
  std::optional<Instant> since_;
  std::optional<Instant> shown_;
  std::string shown_cause_;
};

}  // namespace coterie::tool
