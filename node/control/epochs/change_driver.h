#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/wire/messages_changes.h"
#include "ring/epoch.h"
#include "ring/transition/step.h"

namespace coterie {

/// The progress of a change of owners as this node knows it, for status output.
struct ChangeProgress {
  std::uint64_t change = 0;
  Stage stage = Stage::open;
  bool is_paused = false;
  std::size_t partitions = 0;
  std::size_t ready = 0;  ///< how many partitions are ready for the next stage
  /// The reasons why the next stage cannot begin yet, one line of text each. Empty if the stage can
  /// begin.
  std::vector<std::string> missing;
  bool is_stalled = false;  ///< see ChangeDriver::Pace
};

/// Decides when changes of owners enter their next stage (docs/architecture.md, Changes of owners).
///
/// Before a stage may begin, the owners of the affected partitions must report durable progress,
/// such as stored fences. This class collects these reports (the evidence), and builds an epoch
/// that advances every change with complete evidence by one stage. The stage begins once the voters
/// have agreed on that epoch. Evidence stays true forever, so it can arrive piece by piece and from
/// any node. This class does no I/O.
class ChangeDriver {
 public:
  /// The changes are `stalled` if no owner has reported anything new for a while.
  enum class Pace : std::uint8_t { moving, stalled };

  /// Switches to a newer epoch: starts tracking its changes of owners, and forgets the reports for
  /// changes that have ended. Call this with each newer epoch.
  void on_epoch(std::shared_ptr<const Epoch> epoch);
  /// Adds a report from `node` about its durable progress on one partition. Returns false if the
  /// report contains nothing new or does not belong to a running change.
  bool note(NodeId node, const wire::PartitionEvidence& evidence);
  /// Records that the leaving `node` has finished its handoff: it holds no writes for other nodes,
  /// and accepts no new ones. Returns false if this was already known, or if `change` is not
  /// running.
  ///
  /// A change waits for this report from each leaving node, so that no data is lost. It does not
  /// wait for nodes that were removed as dead.
  bool note_free(NodeId node, std::uint64_t change);

  /// Returns true if no change of owners is running.
  [[nodiscard]] bool is_idle() const { return changes_.empty(); }
  struct Question {
    NodeId node;
    std::uint64_t change = 0;

    auto operator<=>(const Question&) const = default;
  };
  /// Returns which nodes to ask for a progress report, and about which change of owners. These are
  /// the nodes that the change's next stage is waiting for. The list is sorted.
  [[nodiscard]] std::vector<Question> questions();
  /// Returns a new epoch that advances every ready change by one stage, or nullptr if no change is
  /// ready. If a change finishes, the epoch drops that change's leaving nodes from the members, and
  /// the voters are selected again. A stalled change is aborted if a node that was removed as dead
  /// has yet to receive data in it.
  [[nodiscard]] std::shared_ptr<const Epoch> next(Pace pace = Pace::moving);
  [[nodiscard]] std::vector<ChangeProgress> progress(Pace pace = Pace::moving) const;

 private:
  struct Known {
    ConfigurationNumber fenced;
    ConfigurationNumber covered_at;
    std::set<NodeId> covered;
  };
  struct Moving {
    // The step that takes the change to its next stage. Empty while the change is paused.
    std::optional<transition::Step> step;
    std::set<PartitionId> waiting;  // partitions that are not ready for the next stage
    // Leaving nodes that may still have writes to hand off to other nodes.
    std::set<NodeId> bound;
  };

  void look();
  [[nodiscard]] bool waits_for_removed(std::uint64_t id) const;
  [[nodiscard]] transition::Evidence evidence(const Change& change, PartitionId partition) const;
  [[nodiscard]] transition::Missing missing(const Change& change, transition::Step step,
                                            PartitionId partition) const;

  std::shared_ptr<const Epoch> epoch_;
  transition::SmallestQuorums smallest_;  // of that epoch
  // What each node has reported about the partitions whose owners are changing.
  std::map<PartitionId, std::map<NodeId, Known>> known_;
  std::map<std::uint64_t, Moving> changes_;
  // The leaving nodes that have finished their handoff, each with the id of its change of owners.
  std::set<std::pair<std::uint64_t, NodeId>> free_;
};

/// Returns how many live members come before `self` in line to propose the next stage of a change.
/// Voters come first, ordered by id, then the other members. The order keeps several nodes from
/// proposing at the same time.
[[nodiscard]] std::size_t driving_rank(const Epoch& epoch, NodeId self,
                                       const std::vector<NodeId>& alive);

}  // namespace coterie
