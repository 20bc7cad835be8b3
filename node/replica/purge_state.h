#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"

namespace coterie::replica {

/// The state of a copy's purges (docs/architecture.md, Deletes and expiry). It is stored durably in
/// Space::meta; docs/reference/storage-formats.md describes the format.
struct PurgeState {
  Generation generation;  ///< the copy's purge counter, which is raised before each purge
  Generation purged;      ///< the generation of the last purge that the copy has applied
  /// True if this copy missed a purge that all other copies have finished. The copy answers
  /// `unsure` until it has received the partition's records again.
  bool is_destroyed = false;
  /// True while the old records of this copy are being erased, so that it can be filled again.
  bool is_emptying = false;

  bool operator==(const PurgeState&) const = default;
};

[[nodiscard]] Bytes purge_state_key(PartitionId partition);
[[nodiscard]] Bytes encode_purge_state(const PurgeState& state);
/// Reads a stored state. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<PurgeState> decode_purge_state(BytesView bytes);

}  // namespace coterie::replica
