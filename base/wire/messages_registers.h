#pragma once

#include <cstdint>

#include "base/wire/messages.h"

/// Messages about the records of one partition key in a linearizable bucket.
namespace coterie::wire {

/// Asks a node to run a function on the records of one partition key, atomically. docs/protocol.md
/// lists the functions.
struct Apply {
  /// Every try of one call has the same id. `high` names the client, `low` is the number that it
  /// gave to the call. Zero if the call only reads.
  RequestId id;
  Key key;  ///< the sort key is empty: the arguments name the records
  BytesView function;
  BytesView arguments;
  /// The client has received the answers of all its calls up to this number.
  std::uint64_t answered_through = 0;
  /// The time since the first try, or 0 if this is the first one.
  std::uint32_t age_ms = 0;
  /// If not 0, the answer waits until the partition key has this revision or a later one, or until
  /// shortly before the deadline. Only allowed for calls that change nothing.
  std::uint64_t until_revision = 0;
  bool forwarded = false;
};

struct ApplyReply {
  /// The revision of the partition key after the call. It grows with each change of its records.
  std::uint64_t revision = 0;
  BytesView result;
};

/// A ballot (storage/register.h) without its configuration number. The message's ReplicaScope
/// carries that number.
struct Attempt {
  std::uint64_t counter = 0;
  RunId coordinator;
};

/// Asks an owner to send its copy of a register, and to refuse all lower ballots from now on.
struct RegisterPrepare {
  ReplicaScope scope;
  BytesView key;
  Attempt attempt;
};

struct RegisterPrepareReply {
  bool is_granted = false;
  /// Only set if `is_granted` is false: the counter of the higher ballot that the owner has
  /// promised.
  std::uint64_t promised = 0;
  BytesView record;  ///< the owner's register, or empty if it has none
};

}  // namespace coterie::wire
