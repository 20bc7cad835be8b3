#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/bytes.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/wire/codec.h"
#include "node/control/calls.h"
#include "node/control/change_driver.h"
#include "node/control/epoch_decisions.h"
#include "node/control/membership.h"
#include "node/shard_evidence.h"

namespace coterie {

/// Advances changes of owners from stage to stage. It collects each node's durable progress, asks
/// ChangeDriver which stage may begin, and proposes the epoch that begins that stage. Any node may
/// do this. The live voter with the lowest id acts immediately. The other nodes wait first, each
/// for longer than the node before it.
class RunningChanges {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    Log& log;
    Calls& calls;
    const Membership& members;
    EpochDecisions& decisions;
  };
  /// `shards` is the number of shards of this node.
  RunningChanges(Seams seams, std::uint16_t shards) : seams_(seams), shards_(shards) {}
  RunningChanges(const RunningChanges&) = delete;
  RunningChanges& operator=(const RunningChanges&) = delete;
  ~RunningChanges() { seams_.timers.cancel(timer_); }

  /// Starts to track the changes of owners in the newest epoch, and schedules their next steps.
  /// Call it whenever this node adopts a newer epoch.
  void on_epoch();
  /// Records a local shard's report of its durable progress on the partitions that are changing
  /// owners.
  void note(const ShardEvidence& evidence);
  [[nodiscard]] std::vector<ChangeProgress> progress() const { return driver_.progress(); }
  /// Answers another node that asks what this node has stored durably for one change of owners.
  [[nodiscard]] Result<Bytes> answer(BytesView body, const wire::Envelope& envelope) const;

 private:
  void note_partition(const wire::PartitionEvidence& evidence);
  void note_hints();
  /// Returns true if every shard has reported that it keeps no records for other nodes in its
  /// hints. Reports from before the epoch that opened `change` do not count. Used while this node
  /// is leaving the cluster.
  [[nodiscard]] bool holds_nothing_for_others(std::uint64_t change) const;
  void drive_in(Duration pause);
  void drive();
  void ask_for_evidence(const std::vector<NodeId>& alive);
  void take_further(std::size_t rank);

  Seams seams_;
  std::uint16_t shards_;
  ChangeDriver driver_;
  // What this node's own shards have stored durably for each moving partition.
  std::map<PartitionId, wire::PartitionEvidence> held_;
  // The hints that each shard still holds for other nodes. Used while this node is leaving the
  // cluster.
  std::map<ShardIndex, ShardEvidence::Keeps> kept_hints_;
  std::set<ChangeDriver::Question> asking_;
  ChangeDriver::Question last_asked_;
  // The start of the pause that this node waits before it proposes a change's next stage. The pause
  // starts when the change becomes ready for that stage, and again after each failed proposal.
  std::optional<Instant> ready_since_;
  unsigned failures_ = 0;  // consecutive failed attempts to propose an epoch
  TimerId timer_;
  // When the timer will next try to advance the changes; nullopt if the timer is not set.
  std::optional<Instant> drive_at_;
};

}  // namespace coterie
