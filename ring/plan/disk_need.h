#pragma once

#include <cstdint>

namespace coterie::plan {

/// The free disk space that a node needs before it is given partitions.
struct DiskNeed {
  std::uint64_t data_bytes = 0;
  /// Space for the log segments of the node's shards. Segments are preallocated at full size, and a
  /// shard cannot write anything without one.
  std::uint64_t log_bytes = 0;
  std::uint64_t spare_bytes = 0;  ///< headroom for LMDB's copy-on-write pages and for future writes

  [[nodiscard]] std::uint64_t bytes() const { return data_bytes + log_bytes + spare_bytes; }
};

/// Returns the space that a node needs for `data_bytes` of new data. Pass 0 for `shards` if the
/// number is unknown; logs are then not counted. `has_logs` is true if the node already belongs to
/// the cluster and has logs.
[[nodiscard]] DiskNeed disk_need(std::uint64_t data_bytes, std::uint32_t shards, bool has_logs);

}  // namespace coterie::plan
