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
  std::size_t ready = 0;  ///< partitions that are ready for the next stage
  /// What the next stage waits for, in words, with one line for each reason. Empty if nothing is
  /// missing.
  std::vector<std::string> missing;
};

/// Decides when changes of owners enter their next stage (docs/architecture.md, Changes of owners).
///
/// A stage may begin only when the owners of the changing partitions have stored certain facts
/// durably. This class collects these facts (the evidence). Then it makes the next epoch, in which
/// every change with complete evidence is one stage further. Evidence never becomes false later, so
/// it can arrive piece by piece and from any node. A stage begins only when its epoch has been
/// decided. This class does no I/O.
class ChangeDriver {
 public:
  /// Call this with each newer epoch.
  void on_epoch(std::shared_ptr<const Epoch> epoch);
  /// Stores a report about what `node` has stored durably. Returns false if the report is not new
  /// or concerns no running change.
  bool note(NodeId node, const wire::PartitionEvidence& evidence);
  /// Notes that the leaving `node` keeps no writes for other nodes and accepts no new ones, so it
  /// can go without loss. Returns false if this was known already or if no such change is running.
  ///
  /// A change waits for this call for each leaving node, except those that were removed as dead.
  bool note_free(NodeId node, std::uint64_t change);

  /// Returns true if no change of owners is running.
  [[nodiscard]] bool is_idle() const { return changes_.empty(); }
  struct Question {
    NodeId node;
    std::uint64_t change = 0;

    auto operator<=>(const Question&) const = default;
  };
  /// Returns the nodes that must still report what they have stored durably, each with the change
  /// that waits for the report. The list is sorted.
  [[nodiscard]] std::vector<Question> questions();
  /// Returns the next epoch, in which every change that is ready is one stage further. Returns
  /// nullptr if no change is ready. When a change finishes, the nodes that leave in this change are
  /// no longer members, and the voters are chosen anew.
  [[nodiscard]] std::shared_ptr<const Epoch> next();
  [[nodiscard]] std::vector<ChangeProgress> progress() const;

 private:
  struct Known {
    ConfigurationNumber fenced;
    ConfigurationNumber covered_at;
    std::set<NodeId> covered;
  };
  struct Moving {
    std::optional<transition::Step> step;  // the next step; empty while the change is paused
    std::set<PartitionId> waiting;         // partitions that are not ready for `step`
    // Leaving nodes that may still keep writes for other nodes.
    std::set<NodeId> bound;
  };

  void look();
  [[nodiscard]] transition::Evidence evidence(const Change& change, PartitionId partition) const;
  [[nodiscard]] transition::Missing missing(const Change& change, transition::Step step,
                                            PartitionId partition) const;

  std::shared_ptr<const Epoch> epoch_;
  // What each node has reported about the partitions that change.
  std::map<PartitionId, std::map<NodeId, Known>> known_;
  std::map<std::uint64_t, Moving> changes_;
  // The leaving nodes that keep no more writes for other nodes, each with the id of its change.
  std::set<std::pair<std::uint64_t, NodeId>> free_;
};

/// Returns the number of live nodes that may propose the next stage of a change before `self`. The
/// voters come first, by id, then the other members. Taking turns keeps several nodes from
/// proposing at the same time.
[[nodiscard]] std::size_t driving_rank(const Epoch& epoch, NodeId self,
                                       const std::vector<NodeId>& alive);

}  // namespace coterie
