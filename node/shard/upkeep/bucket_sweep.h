#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/log.h"
#include "node/shard/copies/record_writer.h"
#include "node/transfer/hinted_handoff/handoff.h"
#include "ring/epoch.h"
#include "storage/store.h"
#include "storage/walker.h"

namespace coterie {

/// Erases the hints, records and pages of deleted buckets from one shard. It reads the slices that
/// may have them once, in batches, and resumes after a restart. One pass is enough, because the
/// shard stores nothing for a bucket once it knows of the deletion. Used by one thread.
class BucketSweep {
 public:
  struct Parts {
    const Clock& clock;
    Timers& timers;
    Store& store;
    RecordWriter& writer;
    Log& log;
    transfer::Handoff& handoff;
  };

  BucketSweep(const Parts& parts, ShardIndex shard);
  void set_epoch(std::shared_ptr<const Epoch> epoch);

 private:
  /// The phase of a sweep. The numeric values are stored on disk, so they must not change.
  enum class Phase : std::uint8_t { hints = 0, records = 1, done = 2 };
  struct Progress {
    // How many deleted buckets there were when this sweep began.
    std::uint64_t deleted = 0;
    Phase phase = Phase::hints;
    Bytes next_key;
  };

  [[nodiscard]] Progress stored_progress() const;
  /// The ranges of one step.
  struct Pages {
    std::vector<Wanted> ranges;
    Bytes next_key;  // where the next step begins if these are read whole; empty at the end
  };
  [[nodiscard]] Pages next_pages() const;
  [[nodiscard]] BucketSlices::Chosen deleted() const;
  void wake_after(Duration pause);
  void step();
  [[nodiscard]] bool erase_batch();

  Parts parts_;
  ShardIndex shard_;
  std::shared_ptr<const Epoch> epoch_;
  Progress progress_;
  Walker walker_;
};

}  // namespace coterie
