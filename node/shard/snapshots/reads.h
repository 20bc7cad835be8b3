#pragma once

#include <functional>
#include <memory>

#include "node/common/background_budget.h"
#include "node/peers/peer_calls.h"
#include "node/service/parked_frames.h"
#include "node/shard/snapshots/kept.h"
#include "storage/records/record_roles.h"

namespace coterie::snapshots {

struct ReadParts {
  const RecordRoles& roles;
  const Clock& clock;
  Store& store;
  ParkedFrames& parked;
  BackgroundBudget& budget;
  PeerCalls& calls;
  std::function<void()> settle;  ///< see Shard::settle()
};

/// Gets the frame of the reply. It is called once, unless the shard is destroyed first.
using OnRead = std::move_only_function<void(Result<Bytes>)>;

/// Serves a tool's read from a quorum of the snapshot's copies, which includes this shard's. With
/// the error `refused`, too few copies of the partition are left for good.
void serve_read(const ReadParts& parts, std::shared_ptr<Kept> kept,
                const wire::SnapshotRead& request, OnRead done);
/// Serves another owner's scan of this shard's copy.
void serve_read(const ReadParts& parts, std::shared_ptr<Kept> kept,
                const wire::SnapshotScan& request, OnRead done);

}  // namespace coterie::snapshots
