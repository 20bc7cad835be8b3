#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"

namespace coterie::replica {

/// A copy's fence, and whether the copy is still filling (docs/architecture.md, Changes of owners).
/// It is stored durably in Space::meta; docs/reference/storage-formats.md describes the format.
struct FenceState {
  /// The latest configuration that the copy knows. Once this is durable, the copy refuses all
  /// requests of older configurations.
  ConfigurationNumber configuration;
  /// The id of the change that makes this node an owner of the partition, or 0 if the node is an
  /// owner already.
  std::uint64_t gained_in = 0;
  /// True while the copy is still receiving its records. Until it has them all, it counts towards
  /// write quorums but not read quorums.
  bool is_filling = false;

  bool operator==(const FenceState&) const = default;
};

[[nodiscard]] Bytes fence_state_key(PartitionId partition);
[[nodiscard]] Bytes encode_fence_state(const FenceState& state);
/// Reads a stored state. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<FenceState> decode_fence_state(BytesView bytes);

}  // namespace coterie::replica
