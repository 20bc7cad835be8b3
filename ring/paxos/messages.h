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

/// Asks an acceptor to accept this value, unless it has promised a higher ballot.
struct Accept {
  Slot slot;
  Ballot ballot;
  Value value;  ///< not null
};

/// The answers of an acceptor. The numbers are part of the wire protocol.
enum class Verdict : std::uint8_t {
  granted = 1,  ///< the acceptor promised or accepted
  outbid = 2,   ///< the acceptor has promised a ballot that is at least as high
  decided = 3,  ///< the slot is decided; `epoch` is the decided epoch or a later one
  behind = 4,   ///< the acceptor lacks the epoch before the slot, and fetches it
};

/// An acceptor's answer to a `Prepare` or `Accept` message.
struct Vote {
  Verdict verdict = Verdict::granted;
  Ballot promised;  ///< the highest promised ballot, after this request was handled
  Ballot accepted;  ///< in a promise, the ballot under which `epoch` was accepted
  /// In a promise, the epoch that the acceptor accepted last. With the verdict `decided`, the
  /// decided epoch. Otherwise null.
  Value epoch;
};

}  // namespace coterie::paxos
