#pragma once

#include <functional>
#include <span>
#include <vector>

#include "base/wire/codec.h"
#include "node/peers/peer_calls.h"
#include "node/shard/copies/local_copies.h"
#include "ring/epoch.h"

namespace coterie {

/// The answer of one owner about a record: its copy, or the reason why there is none.
struct Inspection {
  NodeId node;
  Result<LocalCopies::Inspected> found;
};

using InspectionsDone = std::move_only_function<void(std::vector<Inspection>)>;

/// Asks the nodes in `others` for their copies of a record, for the `explain` command.
///
/// Calls `done` once, when all have answered or limits::inspection_patience has passed, or
/// immediately if no node can be asked. `done` receives the entries of `known`, followed by the
/// answers.
void inspect(PeerCalls& calls, const wire::ReplicaInspect& message, std::span<const NodeId> others,
             std::vector<Inspection> known, InspectionsDone done);

struct InspectionParts {
  NodeId self;
  const Epoch& epoch;
  const LocalCopies& copies;
  PeerCalls& calls;
};
/// Asks all owners of a stored key for their copies, this node included. Calls `done` once, when
/// all have answered or limits::inspection_patience has passed. The answers are in the order of the
/// owners.
void inspect_owners(BytesView key, const InspectionParts& parts, InspectionsDone done);

}  // namespace coterie
