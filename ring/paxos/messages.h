#pragma once

#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/paxos/ballot.h"

namespace coterie::paxos {

/// An epoch that is proposed or decided. Null if there is none.
using Value = std::shared_ptr<const Epoch>;

/// Names the epoch that is to be decided. Proposer and acceptor must both know the epoch before it.
struct Slot {
  EpochNumber number;
  std::uint64_t base_hash = 0;  ///< Epoch::hash() of the epoch before this one

  bool operator==(const Slot&) const = default;
};

/// Returns the slot of the epoch after `base`.
[[nodiscard]] inline Slot slot_after(const Epoch& base) {
  return {.number = {.lineage = base.number().lineage, .number = base.number().number + 1},
          .base_hash = base.hash()};
}

/// Asks an acceptor to promise that it will accept nothing under a lower ballot, and to say what it
/// has accepted so far.
struct Prepare {
  Slot slot;
  Ballot ballot;
};

/// Asks an acceptor to accept a value. The acceptor refuses if it has promised a higher ballot.
struct Accept {
  Slot slot;
  Ballot ballot;
  Value value;  ///< the proposed epoch; never null
};

/// The answers of an acceptor. The numbers are part of the wire protocol.
enum class Verdict : std::uint8_t {
  granted = 1,  ///< the acceptor promised the ballot or accepted the value
  outbid = 2,   ///< the acceptor has already promised an equal or higher ballot
  decided = 3,  ///< the slot is decided; `epoch` is the decided epoch or a later one
  behind = 4,   ///< the acceptor does not have the previous epoch yet, and will fetch it
};

/// An acceptor's answer to a `Prepare` or `Accept` message.
struct Vote {
  Verdict verdict = Verdict::granted;
  Ballot promised;  ///< the acceptor's highest promised ballot after handling the request
  /// The ballot under which the acceptor accepted `epoch`. Used when the acceptor grants a
  /// `Prepare`.
  Ballot accepted;
  /// In a promise, this is the epoch that the acceptor last accepted. If `verdict` is `decided`, it
  /// is the decided epoch. Otherwise it is null.
  Value epoch;
};

}  // namespace coterie::paxos
