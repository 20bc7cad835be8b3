#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/codec.h"
#include "node/shard/copies/ring_slices.h"
#include "storage/records/key.h"

namespace coterie {

/// Knows the slices of each partition in which a bucket has records, dead ones included. The
/// records of all buckets are mixed, so a scan of a small bucket would otherwise read the whole
/// table. A slice may be named in vain, but none is missing. Used by one thread.
class BucketSlices {
 public:
  /// If the store is not `is_empty`, each partition is unknown until it is restored or read.
  void begin(std::uint32_t partitions, bool is_empty);

  /// Call this for each record that is written.
  void note_write(BytesView key);
  /// An unknown partition becomes known when all its records have been read in order. Call
  /// note_write() for each record of `read` first. Returns false if `read` has come out of order,
  /// and must be read again.
  [[nodiscard]] bool note_read(PartitionId partition, const KeyRange& read);
  void note_empty(PartitionId partition) { partitions_[partition.value] = {.is_known = true}; }
  [[nodiscard]] bool is_known(PartitionId partition) const {
    return partition.value < partitions_.size() && partitions_[partition.value].is_known;
  }

  using Chosen = std::function<bool(BucketId)>;
  struct Stretch {
    KeyRange keys;
    double share = 1;  ///< about how much of its partition the stretch covers
  };
  /// Returns the parts of `range` that may have records of the chosen buckets, in ascending order.
  /// The range must lie in the partition.
  [[nodiscard]] std::vector<Stretch> stretches(PartitionId partition, const KeyRange& range,
                                               const Chosen& chosen) const;
  /// Call this when all records of these buckets are erased.
  void forget(const Chosen& chosen);

  void write(PartitionId partition, ByteWriter& writer) const;
  /// Takes what write() has written.
  void read(PartitionId partition, ByteReader& reader);

 private:
  using Bits = std::array<std::uint64_t, (1U << RingSlices::partition_slice_bits) / 64>;
  struct Row {
    BucketId bucket;
    Bits slices = {};
  };
  struct Partition {
    bool is_known = false;
    Bytes read_to = {};          // while it is unknown, the rows cover the keys below this one
    std::vector<Row> rows = {};  // sorted by bucket
  };

  RingSlices slices_;
  std::vector<Partition> partitions_;
};

}  // namespace coterie
