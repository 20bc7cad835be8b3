#pragma once

#include "tools/backup/cluster_copy.h"
#include "tools/backup/snapshot.h"

namespace coterie::backup {

/// Passes the items of a snapshot to `sink` in key order. Expired records may be among them. The
/// items show one moment only if this succeeds. Errors: those of Snapshot::read() and of `sink`.
[[nodiscard]] Result<Copied> copy_snapshot(Snapshot& snapshot, ClusterCopy copy,
                                           const ItemSink& sink);
/// The same, without an earlier backup and at full speed.
[[nodiscard]] inline Result<Copied> copy_snapshot(Snapshot& snapshot, const ItemSink& sink) {
  return copy_snapshot(snapshot, {.known = *patched({})}, sink);
}

}  // namespace coterie::backup
