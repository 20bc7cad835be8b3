#pragma once

#include <cstdint>
#include <vector>

#include "base/codec.h"
#include "node/registers/call.h"
#include "node/registers/transactions/borrower.h"
#include "node/registers/transactions/settlements.h"

namespace coterie::registers {

/// Runs a call's function as one change. Returns nullopt if it has missed another register or one
/// of its pages. The writes of a member then stay, so that the next members guess well.
[[nodiscard]] std::optional<Result<Bytes>> run_function(Draft& draft, OtherDrafts& others,
                                                        const Queued& each);

/// The unanswered calls on one register, in the order of their arrival. A *round* is one attempt to
/// decide several calls together. A call that meets a lock, or needs other registers, stays for a
/// later round. Nothing is remembered of such a run.
class Calls {
 public:
  Calls() = default;
  /// `first_holder` must be random, because the names of this register's transaction attempts count
  /// up from it.
  Calls(Bytes partition_key, std::uint64_t first_holder)
      : borrower_(std::move(partition_key), first_holder) {}

  void add(Call call);
  /// Forgets a call. Returns true if it may have been executed, or may still be executed.
  bool drop(RequestNumber request);
  /// Returns a waiting call, or null if there is none with this number.
  [[nodiscard]] const Call* find(RequestNumber request) const;
  /// Returns the calls that have lost their locks, and have not run since.
  [[nodiscard]] std::vector<RequestNumber> losers() const;
  /// Returns true if a round can get something done.
  [[nodiscard]] bool has_work() const { return (is_due_ || is_in_round_) && !is_finished(); }
  /// Returns true if no call waits, and no transaction is left to clean up.
  [[nodiscard]] bool is_finished() const;
  /// Returns the bucket's default time to live, taken from the newest call that may write.
  [[nodiscard]] std::uint64_t default_time_to_live_ms() const;

  /// What must happen after a run.
  enum class Next : std::uint8_t {
    end,      ///< nothing depends on the draft, so the round can end at once
    confirm,  ///< the owners must confirm that the draft began with the newest contents
    propose,  ///< the owners must accept the draft
    again,    ///< the draft is spoiled; run() must be called with a fresh one
  };
  /// Starts a round: selects all calls that are waiting now, so that run() executes them together
  /// as one change of the register.
  void begin_round();
  /// Runs the calls that begin_round() selected, and keeps their answers. If a size limit is
  /// reached, the remaining calls wait for the next round.
  [[nodiscard]] Next run(Draft& draft);
  /// Returns true if nothing has happened to the calls since the last run().
  [[nodiscard]] bool is_last_run_current() const { return is_last_run_current_; }
  /// Marks the writing calls of the current round as possibly executed. Call it when the result of
  /// the last run() is sent to the owners.
  void on_proposed();
  /// Removes the calls that the last run() executed, and returns their answers.
  [[nodiscard]] std::vector<Answer> end_round();

  /// Returns the calls to make on other registers. Each must get one on_rpc(), in a later event.
  [[nodiscard]] Rpcs take_rpcs();
  void on_rpc(const Rpc& rpc, const Result<BytesView>& answer, std::uint64_t now_ms);
  [[nodiscard]] std::size_t borrowed_bytes() const { return borrower_.borrowed_bytes(); }
  /// Makes another round due. Call this now and then while calls wait between rounds.
  void look_again();
  void describe(ByteWriter& writer) const;

 private:
  struct Run;

  void run_passing(Run& run);
  [[nodiscard]] bool run_members(Run& run);
  void run_plain(Run& run);
  void run_settling(Run& run);
  void run_locking(Run& run);
  void run_own(Run& run, Queued& each, bool may_run);
  void meet_lock(const RegisterLock& lock);

  std::vector<Queued> calls_;
  Borrower borrower_;
  Settler settler_;
  Rpcs unsent_;
  std::size_t rpcs_in_flight_ = 0;
  bool is_due_ = false;  // true if something has happened since the last round began
  bool is_in_round_ = false;
  bool is_last_run_current_ = false;
  bool is_cut_ = false;       // true if the last run has left calls for the next round
  bool doubts_lock_ = false;  // true if the lock may be only in this node's outdated copy
};

}  // namespace coterie::registers
