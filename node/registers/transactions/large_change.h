#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/registers/large_change_limits.h"
#include "node/registers/transactions/graft.h"
#include "node/registers/transactions/large_rpcs.h"

namespace coterie::registers {

/// Decides the steps of one call that is too large for a round
/// (docs/internals/keys-on-registers.md). It borrows all registers of the call, also the home, and
/// runs the function on their pages. Any node can do that. After each event, the caller sends
/// take_rpcs(), and looks at wants_run() and result().
class LargeChange {
 public:
  struct Options {
    const Function* function = nullptr;
    Bytes home;
    Bytes arguments;
    bool only_reads = false;
    std::uint64_t first_holder = 0;  ///< must be random; the names of the attempts count up from it
    std::uint64_t priority = 0;      ///< see RegisterLock::priority
    std::size_t read_bytes = limits::large_change_read_bytes;
    std::size_t journal_bytes = limits::large_change_journal_bytes;
    std::size_t store_bytes = limits::large_change_store_bytes;
    std::size_t page_bytes = limits::register_page_bytes;
  };
  /// The outcome of one run of the function. If it has needs, the other fields mean nothing.
  struct Run {
    Needs needs;
    Result<Bytes> result;
    std::vector<RegisterDecision> decisions;  ///< for the registers with few writes
    std::map<Bytes, Graft> grafts;            ///< for the others
  };

  LargeChange(const RecordRoles& roles, Options options);

  /// Returns the calls to send. Pass the answer or error of each call to on_rpc(), exactly once.
  /// When result() is set, the answers that are still due may be dropped.
  [[nodiscard]] Rpcs take_rpcs();
  void on_rpc(const Rpc& rpc, const Result<BytesView>& answer);
  /// Returns the calls that keep the locks alive. Their answers do not matter.
  [[nodiscard]] Rpcs renewals() const;
  /// Makes the change fail, unless its commit was sent and succeeds. Call this if the client may
  /// have given up. Otherwise the change could undo what that client has written since.
  void expire() { is_expired_ = true; }

  /// If this is true, call run() and then on_run(). No RPC is in flight meanwhile.
  [[nodiscard]] bool wants_run() const { return phase_ == Phase::running; }
  /// Runs the function. This takes long, so another thread may do it, beside const methods.
  [[nodiscard]] Run run(WallTime now) const;
  void on_run(Run run, WallTime now);

  /// Returns the function's answer or an error, once the change has ended. Only the error
  /// unknown_outcome leaves open whether it has taken effect.
  [[nodiscard]] const std::optional<Result<Bytes>>& result() const { return result_; }
  /// Returns the home's revision before the change.
  [[nodiscard]] std::uint64_t revision() const;
  void describe(ByteWriter& writer) const;

 private:
  enum class Phase : std::uint8_t { gathering, running, storing, confirming, ended };

  void begin_attempt();
  void borrow(const Bytes& partition_key);
  void ask(Rpc::Kind kind, const Bytes& partition_key, Bytes arguments);
  [[nodiscard]] bool take(const Rpc& rpc, BytesView answer);
  void advance();
  void fetch_pages();
  void commit();
  void unlock();
  void end(Result<Bytes> result);

  const RecordRoles* roles_;
  Options options_;
  Phase phase_ = Phase::gathering;
  unsigned attempts_ = 0;
  bool takes_locks_;
  bool is_expired_ = false;
  // The state of the current attempt.
  std::uint64_t holder_ = 0;
  LargeTerms terms_;
  ReadSet read_set_;
  std::size_t fetched_bytes_ = 0;
  unsigned runs_ = 0;
  std::optional<WallTime> first_run_;
  Run last_run_;
  Rpcs unsent_;
  std::size_t in_flight_ = 0;
  bool is_lost_ = false;  // a register has changed, or a lock is gone
  std::optional<Error> error_;

  Rpcs unlocks_;
  std::optional<Result<Bytes>> result_;
};

}  // namespace coterie::registers
