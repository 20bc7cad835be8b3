#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "node/registers/call.h"
#include "node/registers/transactions/attempt.h"
#include "node/registers/transactions/settlements.h"

namespace coterie::registers {

class OtherDrafts;

/// Coordinates the transactions that have one register as their home
/// (docs/internals/transactions.md). It has at most one TransactionAttempt at a time. The calls
/// that wait for other registers share that attempt, and commit together. Calls drives this class
/// through the steps of each round. An attempt begins and ends only between rounds.
class Borrower {
 public:
  Borrower() = default;
  Borrower(Bytes home, std::uint64_t first_holder)
      : home_(std::move(home)), next_holder_(first_holder) {}

  void begin_round();
  void begin_run() { has_lent_ = has_committed_ = false; }
  /// Returns the borrowed registers if the members of the attempt may run on this draft, or else
  /// null.
  [[nodiscard]] const ReadSet* lend(const Draft& draft) const;
  /// Returns the time that the members see.
  [[nodiscard]] std::uint64_t shown_ms(const Draft& draft) const {
    return attempt_->shown_ms.value_or(draft.now_ms());
  }
  /// Adds the commit to the draft, after the members have run. Returns false if they must run
  /// again later, so that the draft is useless.
  [[nodiscard]] bool commit(Draft& draft, const OtherDrafts& others, std::span<Queued> calls);
  /// Does the cleanup that is due. Returns true if the round needs the owners' confirmation.
  [[nodiscard]] bool end_run(Draft& draft, std::span<const Queued> calls);
  void on_proposed();
  /// Moves the attempt on. A member whose answer may now leave gets the state `own`. Returns true
  /// if the attempt has ended, so that calls which it has held back can run.
  [[nodiscard]] bool end_round(std::span<Queued> calls);
  /// Lets waiting calls join the attempt, or begins one. Returns true if another round is due.
  [[nodiscard]] bool form_attempt(std::span<Queued> calls);

  /// Stops borrowing if no member is left among `calls`.
  void on_dropped(std::span<const Queued> calls);

  /// Appends the RPCs that may be sent now.
  void send(Rpcs& out);
  /// Returns true if the answer makes a round due.
  [[nodiscard]] bool on_answer(const Rpc& rpc, const Result<BytesView>& answer,
                               std::uint64_t now_ms);
  /// Ends the pause that follows an attempt whose registers could not be reached.
  void resume() { is_paused_ = false; }

  /// Returns true if other writes to the home keep changing which registers the members need.
  [[nodiscard]] bool holds_back_writes(std::uint64_t now_ms) const;
  /// Returns true if this is the attempt's name, and the attempt makes progress.
  [[nodiscard]] bool is_at_work(std::uint64_t holder, std::uint64_t now_ms) const;
  /// Returns the priority that another home's transaction must beat to lock this register now.
  [[nodiscard]] std::uint64_t oldest_waiting(std::span<const Queued> calls,
                                             const Draft& draft) const;
  /// Returns the terms of the attempt if it takes locks, or else null.
  [[nodiscard]] const RegisterLock* locking_terms() const;
  [[nodiscard]] bool is_finished() const { return !attempt_ && deliveries_.empty(); }
  [[nodiscard]] std::size_t borrowed_bytes() const { return attempt_ ? attempt_->bytes() : 0; }
  [[nodiscard]] BytesView home() const { return home_; }
  /// Returns the register's marks as the last run has left them, and the time of that run.
  [[nodiscard]] const TransactionMarks& seen() const { return seen_; }
  [[nodiscard]] std::uint64_t seen_ms() const { return seen_ms_; }
  void describe(ByteWriter& writer) const;

 private:
  [[nodiscard]] bool is_lost(std::uint64_t bar, std::span<const Queued> calls) const;
  [[nodiscard]] bool may_begin(const TransactionMarks& marks) const;
  void give_way(std::span<Queued> calls);
  [[nodiscard]] bool is_ready_to_borrow(const Queued& each) const;
  void begin_attempt(std::span<Queued> calls);
  void end_attempt(std::span<Queued> calls, bool has_succeeded);

  Bytes home_;
  std::uint64_t next_holder_ = 1;
  std::uint64_t last_ticket_ = 0;
  std::optional<TransactionAttempt> attempt_;
  Deliveries deliveries_;
  // True if the attempt was ready when the round began. Only then does the owners' confirmation
  // prove that the home had its contents while the other registers had theirs.
  bool is_lending_ = false;
  bool has_lent_ = false;       // true if the last run has executed the members
  bool has_committed_ = false;  // true if it has also raised the bar for them
  bool is_paused_ = false;
  TransactionMarks seen_;
  std::uint64_t seen_floor_ = 0;
  std::uint64_t seen_ms_ = 0;
};

}  // namespace coterie::registers
