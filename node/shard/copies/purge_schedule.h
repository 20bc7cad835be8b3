#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "node/shard/copies/ring_slices.h"
#include "ring/epoch.h"
#include "storage/records/key.h"
#include "storage/store.h"

namespace coterie {

/// Knows where and when a purge may find work in a shard's records (docs/internals/repair.md). It
/// divides each partition into equal slices of tokens, and keeps the earliest due time of each. A
/// slice may be due in vain, but never too late; the cleanup of expired keys relies on that, too.
/// SliceBook stores the times. They take at most 4 MiB on a node. Used by one thread.
class PurgeSchedule {
 public:
  explicit PurgeSchedule(const Store& store) : store_(store) {}

  /// If the store is not `is_empty`, all slices are due until they are restored or read.
  void begin(std::shared_ptr<const Epoch> epoch, bool is_empty);
  void set_epoch(std::shared_ptr<const Epoch> epoch) { epoch_ = std::move(epoch); }
  /// `on_urgent` is called whenever replica::purge_at_once is noted. It must not use the store.
  void set_on_urgent(std::function<void(PartitionId)> on_urgent) {
    on_urgent_ = std::move(on_urgent);
  }

  /// Call this for every write, before the store gets it. `due` is the replica::purge_time() of the
  /// new record. Without it, the record is decoded.
  void note_write(const Write& write, std::optional<WallTime> due);
  /// Notes the time from which a purge may have work with the current record of `key`.
  void note(BytesView key, WallTime due);

  struct Page {
    std::vector<KeyRange> ranges;  ///< in ascending order
    Bytes reach;                   ///< the start of the next due range; empty if there is none
  };
  /// Returns the due ranges of a partition from the key `from` on. It ends early if they probably
  /// hold more records than one listing reads.
  [[nodiscard]] Page due(PartitionId partition, BytesView from, WallTime now) const;
  /// Returns the first time after `now` at which another slice becomes due, or WallTime::max().
  [[nodiscard]] WallTime next_due(PartitionId partition, WallTime now) const;
  /// Forgets the times of a range whose records were all read just now. The caller must then
  /// note() each of these records that will ever be due.
  void forget(PartitionId partition, const KeyRange& read);
  /// Frees the memory of a partition in which nothing will be due.
  void shrink(PartitionId partition);
  void note_empty(PartitionId partition) { partitions_[partition.value] = {.is_known = true}; }

  void write(PartitionId partition, ByteWriter& writer) const;
  /// Takes what write() has written.
  void read(PartitionId partition, ByteReader& reader);

 private:
  using Seconds = std::uint32_t;  // since 1970, rounded down
  static constexpr Seconds never = UINT32_MAX;

  /// One key has a time of its own, which its next write replaces. So a short state, such as a
  /// lock, leaves no trace.
  struct Slice {
    std::uint64_t key_hash = 0;
    Seconds key_due = never;
    Seconds others_due = never;
  };
  struct Partition {
    bool is_known = false;  // false until the first forget(); all slices are due until then
    std::vector<Slice> slices = {};  // may be empty if nothing will be due
    Bytes unread = {};  // if set, a listing has ended at this key, and its slice stays due
  };

  [[nodiscard]] static Seconds seconds_of(WallTime time);

  const Store& store_;
  std::shared_ptr<const Epoch> epoch_;
  std::vector<Partition> partitions_;
  std::function<void(PartitionId)> on_urgent_;
  RingSlices ring_;
};

}  // namespace coterie
