#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/bytes.h"
#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/wire/codec.h"
#include "node/common/shard_evidence.h"
#include "node/control/epochs/change_driver.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/members/calls.h"
#include "node/control/members/membership.h"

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

  /// Starts to track the changes of owners in the newest epoch, and schedules their next steps.
  /// Call it whenever this node adopts a newer epoch.
  void on_epoch();
  /// Records a local shard's report of its durable progress on the partitions that are changing
  /// owners.
  void note(const ShardEvidence& evidence);
  [[nodiscard]] std::vector<ChangeProgress> progress() const { return driver_.progress(pace()); }
  /// Answers another node that asks what this node has stored durably for one change of owners.
  [[nodiscard]] Result<Bytes> answer(BytesView body, const wire::Envelope& envelope) const;

 private:
  void note_partition(const wire::PartitionEvidence& evidence);
  void note_hints();
  void on_news();
  [[nodiscard]] ChangeDriver::Pace pace() const;
  /// Returns true if this node has no hints with records left to hand off. Used while the node is
  /// leaving the cluster. Every shard must have reported this since `change` was opened.
  [[nodiscard]] bool holds_nothing_for_others(std::uint64_t change) const;
  void drive_in(Duration pause);
  void drive();
  void ask_for_evidence(const std::vector<NodeId>& alive);
  void take_further(std::size_t rank);

  Seams seams_;
  std::uint16_t shards_;
  ChangeDriver driver_;
  // This node's durable progress on each partition that is changing owners: its fence, and the old
  // owners whose records it has copied.
  std::map<PartitionId, wire::PartitionEvidence> held_;
  // The hints that each shard still holds for other nodes. Used while this node is leaving the
  // cluster.
  std::map<ShardIndex, ShardEvidence::Keeps> kept_hints_;
  std::set<ChangeDriver::Question> asking_;
  ChangeDriver::Question last_asked_;
  // When a change became ready for its next stage, or when proposing that stage last failed. This
  // node's delay before it proposes the stage is measured from this time.
  std::optional<Instant> ready_since_;
  Instant news_at_;        // when the last epoch or the last new report arrived
  unsigned failures_ = 0;  // consecutive failed attempts to propose an epoch
  Alarm alarm_{seams_.clock, seams_.timers, [this] { drive(); }};
};

}  // namespace coterie
