#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "base/codec.h"
#include "node/registers/transactions/rpcs.h"

/// The two ways in which a lock ends: its home removes it, or its register asks the home.
namespace coterie::registers {

/// Removes the locks that a home holds in other registers, and brings them their writes.
class Deliveries {
 public:
  /// Starts to remove a lock, unless that is under way. A decision without writes only removes the
  /// lock.
  void add(const RegisterDecision& decision);
  [[nodiscard]] bool knows(const RegisterDecision& decision) const;
  /// Appends the RPCs that may be sent now.
  void send(Rpcs& out);
  /// Handles an answer. After a failure, a later round of the home adds the decision again.
  void on_answer(const Rpc& rpc, bool has_succeeded);
  /// Removes the decisions from the home whose locks are known to be gone.
  void forget(Draft& home) const;
  /// Notes the decisions that the home has after a round.
  void on_round(const TransactionMarks& marks);

  [[nodiscard]] bool empty() const { return pending_.empty() && delivered_.empty(); }
  /// Returns true if nothing is left to do but forget().
  [[nodiscard]] bool can_only_forget() const { return pending_.empty() && !delivered_.empty(); }
  void describe(ByteWriter& writer) const;

 private:
  using Name = std::pair<std::uint64_t, Bytes>;  // the holder and the locked register
  using NameView = std::pair<std::uint64_t, BytesView>;
  /// Lets a lookup do without a copy of the key.
  struct ByName {
    using is_transparent = void;
    bool operator()(const NameView& left, const NameView& right) const { return left < right; }
  };

  std::map<Name, bool, ByName> pending_;  // the value is true if the home keeps a decision
  std::set<Name, ByName> delivered_;
  Rpcs unsent_;
};

/// Asks the home of a register's lock what has become of its transaction.
class Settler {
 public:
  /// Notes that a call waits for the lock of the register `partition_key`. Appends an RPC if the
  /// lock is old, or if the call belongs to an older transaction (`is_urgent`).
  void meet(BytesView partition_key, const RegisterLock& lock, bool is_urgent, std::uint64_t now_ms,
            Rpcs& out);
  /// Notes that the home has told the asker to wait, or has not answered.
  void on_put_off(std::uint64_t holder, std::uint64_t now_ms);
  /// Notes that the lock of this holder is about to be removed.
  void on_settled(std::uint64_t holder);
  void describe(ByteWriter& writer) const;

 private:
  enum class Asked : std::uint8_t { not_yet, patiently, urgently };

  std::uint64_t holder_ = 0;
  std::uint64_t waits_since_ms_ = 0;
  Asked asked_ = Asked::not_yet;
  bool has_paused_ = false;  // true if the home was asked in vain at waits_since_ms_
};

}  // namespace coterie::registers
