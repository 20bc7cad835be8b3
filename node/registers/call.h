#pragma once

#include <cstdint>
#include <optional>

#include "node/registers/functions.h"
#include "node/registers/transactions/rpcs.h"

namespace coterie::registers {

/// Identifies a client request. The caller chooses the number.
using RequestNumber = std::uint64_t;

/// A function that a client wants to run on the records of one partition key.
struct Call {
  RequestNumber request = 0;
  const Function* function = nullptr;
  Bytes arguments;
  /// Identifies a call that may write, and stays the same across retries. `high` identifies the
  /// client, and `low` is the client's sequence number for the call.
  RequestId id;
  /// The client has received the answers to all its calls up to and including this sequence number,
  /// so the register need not store those answers any longer.
  std::uint64_t answered_through = 0;
  std::uint64_t default_time_to_live_ms = 0;
  std::uint64_t revision_base = 0;  ///< all revisions in the bucket are above this number
  bool has_large_changes = false;   ///< see EpochContents::has_large_changes
  bool only_reads = false;
  /// True if an earlier try of this call may have been executed. The register then stores the
  /// answer even if the call writes nothing. If the earlier try turns up later, it gets that
  /// stored answer instead of being executed.
  bool is_retry = false;
  /// If true, the register's newest contents are sent to all owners even if nothing changes.
  /// `function` may then be null.
  bool repairs = false;
  /// True if the client or a node has sent the call more than once (Outcomes::pin()).
  bool was_sent_again = false;
  /// True if this coordinator has sent the owners a register in which the call is executed.
  bool was_proposed = false;
  /// When the client began the call, in wall-clock milliseconds (RegisterLock::priority).
  std::uint64_t priority = 0;
  RecordUses* uses = nullptr;  ///< null unless the bucket evicts
};

struct Answer {
  RequestNumber request = 0;
  std::uint64_t revision = 0;
  Result<Bytes> result;
  /// True if the call did not run, because the register has no room for its answer.
  bool is_refused = false;
};

/// A call that a coordinator has accepted, and has not answered yet. A call that uses other
/// registers runs as part of a TransactionAttempt. Several calls can share one attempt.
struct Queued {
  enum class State : std::uint8_t {
    own,      ///< runs on its register alone, as far as is known
    wanting,  ///< needs other registers, and waits for a TransactionAttempt
    member,   ///< belongs to the current TransactionAttempt
  };
  Call call;
  State state = State::own;
  bool is_in_round = false;
  std::optional<Answer> answer = {};  ///< the result of the last run
  Needs needs = {};                   ///< the other registers that the first run has missed
  unsigned failed_looks = 0;          ///< how many attempts without locks have failed
  /// When the call last held up an attempt. It then lets the others go first for a while.
  std::optional<std::uint64_t> stalled_ms = {};
  bool has_lost_attempt = false;
  bool has_lost_locks = false;  ///< true if another party has aborted its last locking attempt
  bool is_alone = false;        ///< true if the call must not share an attempt
  /// If set, the call ends with this error, unless an earlier try of the call was executed.
  std::optional<Error> refusal = {};
  /// Bucket::flushes in the first round that has seen the call at this coordinator.
  std::optional<std::uint64_t> came_under = {};
};

}  // namespace coterie::registers
