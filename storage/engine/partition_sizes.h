#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "storage/engine/checkpointer.h"
#include "storage/engine/log_store_options.h"
#include "storage/engine/shard_data.h"
#include "storage/engine/size_sample.h"
#include "storage/values/value_files.h"
#include "storage/walker.h"

namespace coterie {

/// Measures the living bytes of each partition (docs/internals/storage.md, The size of a
/// partition). Large values are counted. The entries of the table are sampled, in short steps
/// between the loop's other work. Call all methods on the event loop.
class PartitionSizes {
 public:
  /// `on_read` is called when a step has read the table.
  PartitionSizes(const LogStoreParts& parts, Store& store, const ShardData& data,
                 const Checkpointer& checkpointer, std::shared_ptr<ValueFiles> files,
                 std::function<void()> on_read);

  /// Takes the samples of the last run. Call this after the log is replayed.
  void load();
  /// Returns the write that stores the samples, or nullopt if they have not changed.
  [[nodiscard]] std::optional<Write> take_note();

  /// Call this with the stored form of each write, before the overlay gets it.
  void on_write(const Write& write);
  /// Call this just before the checkpointer gets the overlay.
  void on_freeze();
  void on_drop(PartitionId partition);
  /// See Store::partition_bytes(). Nothing is read before the first call.
  [[nodiscard]] std::vector<PartitionBytes> report();
  void stop();

 private:
  /// Some records, and the size of their entries in the table.
  struct Entries {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
  };
  struct Tally {
    Entries known;              // the result of the last sample, plus the records added since
    std::uint64_t changes = 0;  // the records that were replaced or erased since that sample
    Instant sampled_at = Instant::min();
    std::uint64_t overlay_value_bytes = 0;  // the large values in the active overlay
    /// The other large values. This is valid during a checkpoint, which moves some of them to
    /// files.
    std::uint64_t frozen_value_bytes = 0;
  };
  struct Sample {
    PartitionId partition;
    std::vector<SampledLeaf> unread;
    std::uint64_t records = 0;
    Entries known_before;
    double weight = 0;  // of the leaves that were read
    double bytes = 0;
  };

  [[nodiscard]] bool is_large(BytesView stored) const;
  [[nodiscard]] std::uint64_t value_bytes(PartitionId partition) const;
  [[nodiscard]] bool is_stale(const Tally& tally, std::uint64_t records) const;
  void step();
  void begin_sample();
  [[nodiscard]] std::vector<Wanted> next_leaves() const;
  void read_leaves();
  [[nodiscard]] Result<std::uint64_t> read_leaf(const SampledLeaf& leaf);
  void end_sample();
  void count_next_file();

  const LogStoreParts parts_;
  const ShardData& data_;
  const Checkpointer& checkpointer_;
  const std::shared_ptr<ValueFiles> files_;
  const std::function<void()> on_read_;
  std::vector<Tally> tallies_;  // by partition
  std::set<PartitionId> stale_;
  PartitionId last_sampled_;
  std::optional<Sample> sample_;
  bool has_begun_counting_ = false;
  bool is_changed_ = false;  // since take_note()
  Walker walker_;
  Alarm count_timer_;
  Lifeline lifeline_;
};

}  // namespace coterie
