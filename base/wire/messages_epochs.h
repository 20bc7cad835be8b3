#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/ids.h"

/// The messages that nodes send to each other's gossip doors to agree on the next epoch. Decoded
/// messages point into their frame; see messages.h.
namespace coterie::wire {

/// Names one attempt to decide an epoch (ring/paxos/ballot.h). Round 0 means no ballot.
struct EpochBallot {
  std::uint64_t round = 0;
  NodeId proposer;

  bool operator==(const EpochBallot&) const = default;
};

/// Asks a voter to promise that it will accept nothing under a lower ballot. The voters are those
/// of the epoch before `slot`.
struct EpochPrepare {
  EpochNumber slot;
  std::uint64_t base_hash = 0;  // hash of the epoch before `slot`
  EpochBallot ballot;           // the proposer's ballot; its round is never 0
};

/// Asks a voter to accept this epoch for `slot`, unless it has promised a higher ballot.
struct EpochAccept {
  EpochNumber slot;
  std::uint64_t base_hash = 0;
  EpochBallot ballot;
  BytesView epoch;  // the encoded epoch; not empty
};

enum class EpochVerdict : std::uint8_t { granted = 1, outbid = 2, decided = 3, behind = 4 };

/// A voter's answer to EpochPrepare and EpochAccept. ring/paxos/messages.h explains the possible
/// answers.
struct EpochVote {
  EpochVerdict verdict = EpochVerdict::granted;
  EpochBallot promised;
  EpochBallot accepted;
  // The encoded epoch that the voter accepted earlier for this slot, or the epoch that was already
  // decided. Empty if the answer reports neither.
  BytesView epoch;
};

}  // namespace coterie::wire
