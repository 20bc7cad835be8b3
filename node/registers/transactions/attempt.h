#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/codec.h"
#include "node/registers/transactions/rpcs.h"

namespace coterie::registers {

/// Returns the distance of two wall-clock times. A round may be older than the last answer, and the
/// clock may have been set back.
[[nodiscard]] inline std::uint64_t time_between(std::uint64_t one_ms, std::uint64_t other_ms) {
  return one_ms > other_ms ? one_ms - other_ms : other_ms - one_ms;
}

/// One attempt of a home to borrow the registers that a group of calls needs. It either locks
/// them, or looks at each of them twice: before the calls run, and after.
class TransactionAttempt {
 public:
  enum class Phase : std::uint8_t {
    gathering,   ///< waits for registers or pages
    ready,       ///< the calls can run
    rechecking,  ///< the calls have run without locks, and the second look is under way
    confirmed,   ///< no register has changed between the two looks
    failed,
  };

  TransactionAttempt(RegisterLock terms, bool takes_locks, std::uint64_t now_ms)
      : terms_(std::move(terms)), takes_locks_(takes_locks), progress_ms_(now_ms) {}

  /// Asks for the registers and pages that the attempt lacks.
  void want(const Needs& needs);
  void recheck();
  /// Ends the attempt. No `error` means that a register has changed, so a retry may succeed.
  void fail(std::optional<Error> error = {});
  /// Appends the RPCs that may be sent now.
  void send(Rpcs& out);
  void on_answer(const Rpc& rpc, const Result<BytesView>& answer, std::uint64_t now_ms);

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }
  [[nodiscard]] const RegisterLock& terms() const { return terms_; }
  [[nodiscard]] bool takes_locks() const { return takes_locks_; }
  /// Returns the registers that were asked for. Those that have not come yet have no record.
  [[nodiscard]] const ReadSet& read_set() const { return read_set_; }
  [[nodiscard]] bool covers(const Needs& needs) const;
  /// Returns true if an answer has come lately, so that others should wait for this attempt.
  [[nodiscard]] bool is_lively(std::uint64_t now_ms) const;
  /// Returns true if some of these registers have not answered.
  [[nodiscard]] bool waits_for(const Needs& needs) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  void describe(ByteWriter& writer) const;

  /// The number of runs that ended with further needs.
  unsigned fruitless_runs = 0;
  std::optional<std::uint64_t> shown_ms;  ///< the time of the first such run (Draft::shown_ms())
  /// True once a commit was sent to the owners. From then on, only the home's contents can tell
  /// whether the locks stand for writes.
  bool was_proposed = false;

 private:
  void ask(Rpc::Kind kind, const Bytes& partition_key, Bytes arguments = {});

  RegisterLock terms_;
  bool takes_locks_;
  std::uint64_t progress_ms_;
  Phase phase_ = Phase::gathering;
  std::optional<Error> error_;
  ReadSet read_set_;
  Rpcs unsent_;
  std::size_t in_flight_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace coterie::registers
