#pragma once

#include <cstdint>
#include <vector>

#include "base/codec.h"
#include "node/registers/functions.h"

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
  bool only_reads = false;
  /// True if an earlier attempt of this call may have been executed. The register then stores the
  /// answer even if the call writes nothing. If the earlier attempt turns up later, it gets that
  /// stored answer instead of being executed.
  bool is_retry = false;
  /// If true, the register's newest contents are sent to all owners even if nothing changes.
  /// `function` may then be null.
  bool repairs = false;
  /// True if the client or a node has sent the call more than once (Outcomes::pin()).
  bool was_sent_again = false;
  /// True if this coordinator has sent the owners a register in which the call is executed.
  bool was_proposed = false;
};

struct Answer {
  RequestNumber request = 0;
  std::uint64_t revision = 0;
  Result<Bytes> result;
  /// True if the call did not run, because the register has no room for its answer.
  bool is_refused = false;
};

/// The unanswered calls on one register, in the order of their arrival. A *round* is one attempt to
/// decide several calls together. The first calls are in the current round, and the others wait.
class Calls {
 public:
  void add(Call call) { calls_.push_back(std::move(call)); }
  /// Forgets a call. Returns true if it may have been executed, or may still be executed.
  bool drop(RequestNumber request);
  [[nodiscard]] bool empty() const { return calls_.empty(); }
  /// Returns the bucket's default time to live, taken from the newest call that may write.
  [[nodiscard]] std::uint64_t default_time_to_live_ms() const;

  /// Starts a round: selects all calls that are waiting now, so that run() executes them together
  /// as one change of the register.
  void begin_round() { in_round_ = calls_.size(); }
  /// Runs the calls that begin_round() selected, and keeps their answers. If a size limit is
  /// reached, the remaining calls wait for the next round. Returns true if the owners must accept
  /// `draft` before any call is answered.
  [[nodiscard]] bool run(Draft& draft);
  /// Marks the writing calls of the current round as possibly executed. Call it when the result of
  /// the last run() is sent to the owners.
  void on_proposed();
  /// Removes the calls that the last run() executed, and returns their answers.
  [[nodiscard]] std::vector<Answer> end_round();
  void describe(ByteWriter& writer) const;

 private:
  std::vector<Call> calls_;
  std::size_t in_round_ = 0;
  std::vector<Answer> answers_;
};

}  // namespace coterie::registers
