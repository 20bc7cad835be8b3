#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/wire/messages_epochs.h"

/// With these messages, nodes tell each other what they have stored durably, and remember it. If a
/// node is restored from an old copy of its data, the others notice that. The messages go to the
/// gossip door.
namespace coterie::wire {

/// How far one shard's log is synced.
struct LogMark {
  std::uint64_t log_id = 0;  // 0 if unknown
  std::uint64_t synced = 0;  // the LogPosition up to which the log is synced

  bool operator==(const LogMark&) const = default;
};

/// Tells other nodes what the sender has made durable, so that they remember it. No value in it
/// ever goes down while the node keeps its data directory.
struct LifeMark {
  NodeId node;                    // the sender; not zero
  std::uint64_t life = 0;         // grows each time the node begins anew (`--recover-as`)
  std::uint64_t incarnation = 0;  // raised at each start
  RunId run;
  EpochNumber vote_slot;  // the epoch that the last vote was about; 0 if none or unknown
  EpochBallot promised;
  EpochBallot accepted;
  std::vector<LogMark> logs;  // one for each shard; empty until the shards are open
  /// True if the node has lost all its data, and asks what others remember of it.
  bool is_recovering = false;

  bool operator==(const LifeMark&) const = default;
};

struct LifeMarkReply {
  // The highest mark of the asking node that the answering node knows.
  std::optional<LifeMark> known;
  EpochNumber epoch;  // the newest epoch that the answering node knows; 0 if none
  // The answering node accepted a proposal for the epoch after `epoch`.
  bool has_accepted = false;
  bool may_vote = false;  // the answering node has not forgotten any of its votes
};

}  // namespace coterie::wire
