#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/wire/messages.h"

/// Messages about the records of one partition key in a linearizable bucket.
namespace coterie::wire {

/// Asks a node to run a function on the records of one partition key, atomically.
/// docs/reference/protocol.md lists the functions.
struct Apply {
  /// Identifies the call, and stays the same across retries. `high` identifies the client, and
  /// `low` is the client's sequence number for the call. Zero for read-only calls.
  RequestId id;
  /// The register's bucket and partition key. The sort key is empty, because `arguments` says which
  /// records to use.
  Key key;
  BytesView function;
  BytesView arguments;
  /// The client has received the answers to all its calls up to and including this sequence number.
  std::uint64_t answered_through = 0;
  /// The time since the first attempt, or 0 if this is the first attempt.
  std::uint32_t age_ms = 0;
  /// If not 0, the reply is delayed until the register has reached at least this revision, or until
  /// shortly before the deadline. Only allowed for read-only calls.
  std::uint64_t until_revision = 0;
  bool forwarded = false;
  /// The call is refused if it arrives after this wall-clock time. 0 allows any time.
  std::uint64_t not_after_ms = 0;
};

struct ApplyReply {
  /// The revision of the partition key after the call. It grows with each change of its records.
  std::uint64_t revision = 0;
  BytesView result;
};

/// A ballot (storage/records/register.h) without its configuration number. The message's
/// ReplicaScope carries that number.
struct Attempt {
  std::uint64_t counter = 0;
  RunId coordinator;
};

/// Asks an owner to send its copy of a register, and to refuse all lower ballots from now on.
struct RegisterPrepare {
  ReplicaScope scope;
  BytesView key;
  Attempt attempt;
  /// True if the attempt adds no data of clients, so that an owner with a full disk takes part.
  bool uses_reserve = false;
  /// Bucket::flush_step in the sender's epoch. An owner with a higher step refuses to vote.
  std::uint64_t flush_step = 0;
};

struct RegisterPrepareReply {
  bool is_granted = false;
  /// If the owner refused, the counter of the higher ballot that it has already promised. Not set
  /// if `is_granted` is true.
  std::uint64_t promised = 0;
  BytesView record;  ///< the owner's encoded copy of the register; empty if it stores none
};

/// Asks one shard about its copies of several registers. Needs glances_feature.
struct Glance {
  static constexpr std::size_t questions_most = 256;

  std::vector<ReplicaRead> questions;  ///< `stands_in` is ignored
};

struct GlanceReply {
  struct Vote {
    bool is_given = false;      ///< false if the copy does not vote
    std::uint64_t digest = 0;   ///< as in ReplicaReadReply
    std::uint64_t changed = 0;  ///< the copy has not changed after this position of the log
    Generation generation;
    BytesView record;
    bool is_too_large = false;  ///< true if the record is left out for its size
  };

  RunId run;
  std::uint64_t position = 0;  ///< the end of the shard's log
  std::vector<Vote> votes;     ///< one for each question
};

}  // namespace coterie::wire
