#pragma once

#include <cstddef>
#include <vector>

#include "node/ports/redis/server/observer.h"

namespace coterie::redis {

/// Follows the commands of one connection from their start to their replies, for INFO, SLOWLOG and
/// MONITOR. The commands of a batch share one reading of the clock.
class Stopwatch {
 public:
  /// Both arguments must outlive this object.
  Stopwatch(Context& context, Caller& caller) : context_(context), caller_(caller) {}

  /// Notes a command that has passed all checks. Its reply follows those of the earlier commands.
  void begin(const Command& command, Words words);
  /// Leaves the time of the running command out of the statistics, because it may wait for data.
  void ignore_time() { is_timed_ = false; }
  /// Takes the whole replies, in RESP, of the next commands. A reply for which no command has
  /// begun is counted only if it is an error.
  void end(BytesView replies);

  [[nodiscard]] std::size_t held_bytes() const {
    return words_.size() + running_.size() * sizeof(Running);
  }

 private:
  struct Running {
    const Command* command = nullptr;
    std::size_t words_at = 0;  // where the command begins in words_
  };

  void show(const Command& command, Words words) const;
  void count(const Command& command, BytesView reply, Duration took) const;
  void note_slow(Duration took) const;

  Context& context_;
  Caller& caller_;
  std::vector<Running> running_;
  std::size_t next_ = 0;  // the first command in running_ that has no reply yet
  Bytes words_;           // the running commands as SLOWLOG would show them
  Instant last_reply_;    // when the batch began, or when its latest replies came
  bool is_timed_ = true;
};

}  // namespace coterie::redis
