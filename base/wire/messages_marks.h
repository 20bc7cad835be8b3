#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/wire/messages_epochs.h"

/// Messages with which nodes tell each other their synced log positions and latest votes. The
/// receivers remember this, so they can detect a node that was restored from a snapshot of its
/// data. The messages are sent to the gossip door.
namespace coterie::wire {

/// How far one shard's log is synced.
struct LogMark {
  std::uint64_t log_id = 0;  // the random id that the log got when it was created; 0 if unknown
  std::uint64_t synced = 0;  // the LogPosition up to which the log is synced

  bool operator==(const LogMark&) const = default;
};

/// Tells other nodes how far the sender's logs and votes are stored on disk. They remember this to
/// detect a restored disk: a node's mark never goes backwards while its data directory is intact.
struct LifeMark {
  NodeId node;                    // the sender; not zero
  std::uint64_t life = 0;         // increases each time the node is recovered (`--recover-as`)
  std::uint64_t incarnation = 0;  // increases each time the node starts
  RunId run;
  EpochNumber vote_slot;  // the epoch that the node last voted on; 0 if none or unknown
  EpochBallot promised;
  EpochBallot accepted;
  // How far each shard's log is synced. Empty until the shards are open.
  std::vector<LogMark> logs;
  /// True if the sender has lost all its data and is asking which mark other nodes remember for it.
  bool is_recovering = false;

  bool operator==(const LifeMark&) const = default;
};

struct LifeMarkReply {
  // The highest mark that the answering node remembers for the node that asked.
  std::optional<LifeMark> known;
  EpochNumber epoch;  // the newest epoch that the answering node knows; 0 if none
  // True if the answering node has accepted a proposal for the epoch that follows `epoch`.
  bool has_accepted = false;
  bool may_vote = false;  // true if the answering node has lost none of its votes
};

}  // namespace coterie::wire
