#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/registers/call.h"
#include "node/registers/rehearsal.h"
#include "ring/transition/place_quorum.h"

namespace coterie::registers {

/// A position in the log of one shard. Only those of the same run can be compared.
struct LogMark {
  RunId run;
  std::uint64_t position = 0;
};

/// Reads registers as they were at one moment, with one question to each owner that it needs
/// (docs/internals/linearizable.md, A quorum read). It changes nothing, and so disturbs no
/// coordinator. For several registers, that moment is when the caller begins to ask. This class
/// does no I/O.
class QuorumRead {
 public:
  enum class State : std::uint8_t {
    open,
    confirmed,  ///< the calls can run
    spoiled,    ///< too few votes count; a quorum read that asks all owners may succeed
    dismissed,  ///< only a coordinator can serve the calls
  };
  /// One register, and the owners that are asked about it.
  struct Subject {
    Bytes partition_key;
    Bytes key;
    ConfigurationNumber configuration;
    transition::PlaceQuorum quorum;
    transition::Places asked = 0;
  };
  /// What one owner says about its copy.
  struct Vote {
    std::uint64_t digest = 0;
    std::optional<BytesView> record = {};  ///< empty bytes if the owner has no such register
    bool is_too_large = false;             ///< true if the record was wanted, but is left out
    std::uint64_t floor = 0;               ///< as in Situation
    LogMark changed = {};                  ///< the copy has not changed after this position
    LogMark heard = {};  ///< the owner's shard had reached this position when the quorum read began
  };

  QuorumRead() = default;
  /// The calls will run on the first subject. The step of `flush` must be even.
  QuorumRead(std::vector<Subject> subjects, WallTime now, const FlushState& flush);

  /// `place` is the index of the owner's bit in Subject::asked.
  void on_vote(std::size_t subject, std::size_t place, const Vote& vote);
  void on_refused(std::size_t subject, std::size_t place);
  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] const Subject& subject(std::size_t index) const { return subjects_[index]; }
  /// Returns the owners of a subject whose votes have not come.
  [[nodiscard]] transition::Places awaited(std::size_t subject) const {
    return subjects_[subject].asked & ~tallies_[subject].agreed;
  }
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

  /// Gets the answer to a call, or nullopt if only a coordinator can serve it.
  using Deliver = std::function<void(RequestNumber, const std::optional<Answer>&)>;
  /// Runs calls that only read. Requires State::confirmed, and may be called only once. With
  /// several subjects, there must be only one call.
  void run(const RecordRoles& roles, std::span<const Queued> calls, const StoredRecord& stored_page,
           const Deliver& deliver);

 private:
  struct Tally {
    transition::Places agreed = 0;
    std::optional<std::uint64_t> digest = {};
    std::shared_ptr<const Bytes> record = {};  // shared, so that `root` is valid in a copy, too
    std::optional<Register> root = {};         // the decoded record, once an owner has sent it
    std::uint64_t floor = 0;
    bool is_confirmed = false;
  };

  [[nodiscard]] bool take_record(std::size_t subject, const Vote& vote);

  std::vector<Subject> subjects_;
  std::vector<Tally> tallies_;
  WallTime now_;
  FlushState flush_;
  std::size_t unconfirmed_ = 0;
  std::size_t held_bytes_ = 0;
  State state_ = State::open;
};

/// Returns the other registers that a call on `home` names.
[[nodiscard]] Needs registers_named_by(const RecordRoles& roles, const Queued& each, BytesView home,
                                       WallTime now);

}  // namespace coterie::registers
