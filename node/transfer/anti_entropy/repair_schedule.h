#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env/clock.h"
#include "base/random.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"
#include "node/transfer/anti_entropy/anti_entropy_status.h"
#include "node/transfer/anti_entropy/unchecked_copies.h"
#include "node/transfer/hinted_handoff/repair_marks.h"
#include "ring/epoch.h"

namespace coterie::transfer {

/// A comparison of some partitions with one other owner.
struct RepairJob {
  RepairReason reason = RepairReason::scheduled;
  NodeId other;
  std::vector<PartitionId> partitions;
  RepairAction action = RepairAction::repair;
  std::optional<BucketId> bucket = {};
};

/// Returns the partition's other owners that answer reads (Epoch::readers()). Returns an empty list
/// if `self` does not answer reads, for example because it is still filling.
[[nodiscard]] std::vector<NodeId> other_readers(const Epoch& epoch, PartitionId partition,
                                                NodeId self);

/// Decides when a shard compares its copies with those of each other owner. Used by one thread.
///
/// In each pair of owners, the one with the lower node id starts the comparison. It does so
/// periodically, and also soon after it has started or the other owner has come back. Marked and
/// unchecked copies are compared soon. While sessions use this shard, it compares its copies with
/// all other owners about once a second, which moves their horizons (replica::Horizons).
class RepairSchedule {
 public:
  struct Environment {
    const Clock& clock;
    RepairedCopies& copies;
    UncheckedCopies& unchecked;
    Random& random;
    /// Returns the owners that are known to lack writes. Only note_new_marks() leads to a call.
    std::function<std::vector<NeedsRepair>(Instant now)> marks;
    std::function<bool(PartitionId)> is_refilling;
  };
  struct Outcome {
    Duration took{};
    bool has_failed = false;
    std::size_t made_equal = 0;  ///< the number of partitions
  };

  RepairSchedule(Environment environment, NodeId self, const AntiEntropyOptions& options)
      : env_(std::move(environment)), self_(self), options_(options) {}

  void set_epoch(std::shared_ptr<const Epoch> epoch);
  /// Schedules a comparison with each owner that has come back.
  void set_alive(const std::vector<NodeId>& alive, Instant now);
  void set_paused(bool is_set) { is_paused_ = is_set; }
  /// Schedules the next reading of the marks, and returns its time.
  Instant note_new_marks(Instant now);

  /// Returns a comparison with each live owner whose copy is marked as missing writes. If there are
  /// any, the marks are read again after a pause.
  [[nodiscard]] std::vector<RepairJob> marked_jobs(Instant now);
  /// Returns the next of the other comparisons that are due.
  [[nodiscard]] std::optional<RepairJob> next_job(Instant now);
  /// Call this at the end of each comparison, even of one that this class has not chosen.
  void note_end(const RepairJob& job, const Outcome& outcome, Instant now);

  /// Returns when the next comparison is due, or Instant::max() if there is none.
  [[nodiscard]] Instant due() const;
  [[nodiscard]] bool is_paused() const { return is_paused_; }
  /// Returns the live nodes that share or have shared a partition with this shard, sorted by id.
  [[nodiscard]] std::vector<NodeId> live_peers() const;

 private:
  struct Peer {
    // Partitions for which this node compares its copy with the peer's.
    std::vector<PartitionId> shared;
    bool is_alive = false;
    Instant alive_since;
    Instant due;
    RepairReason reason = RepairReason::started;
    /// Copies that are marked for repair are not compared with this peer again before this time.
    /// The pause is as long as the last such comparison took, but between 2 and 30 seconds.
    Instant marks_rest;
    std::vector<PartitionId> stable;  // all common partitions that are not changing owners
    Instant horizon_due;
  };
  struct MarkTimes {
    Instant due = Instant::max();
    Instant read_at = Instant::min();
  };

  [[nodiscard]] std::optional<RepairJob> scheduled_job(Instant now);
  [[nodiscard]] std::optional<RepairJob> checking_job(Instant now);
  [[nodiscard]] std::optional<RepairJob> horizon_job(Instant now);
  [[nodiscard]] Instant horizon_due(NodeId node, const Peer& peer) const;
  [[nodiscard]] bool is_in_window() const;
  [[nodiscard]] Duration jittered(Duration interval);

  Environment env_;
  NodeId self_;
  AntiEntropyOptions options_;
  std::shared_ptr<const Epoch> epoch_;
  std::map<NodeId, Peer> peers_;
  MarkTimes marks_;
  bool is_paused_ = false;
};

}  // namespace coterie::transfer
