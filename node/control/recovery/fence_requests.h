#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/env/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/epochs/voting.h"
#include "node/control/members/membership.h"

namespace coterie {

/// The copies of this node, or of one shard, that do not count in all quorums.
struct WeakCopies {
  EpochNumber epoch;  ///< the oldest epoch that a reporting shard had
  std::vector<PartitionId> unsure = {};
  /// Copies that are not unsure, but may have forgotten a promise (see VotePauses).
  std::vector<PartitionId> without_votes = {};
  /// Those of `without_votes` that need no further fence.
  std::vector<PartitionId> catching_up = {};
};

/// Gets this node's copies their votes in linearizable buckets back. Such a copy votes again in the
/// next configuration of its partition, so this class proposes a change that keeps the owners.
///
/// Only the node that holds the copies proposes the change, so no two nodes ask for the same fence.
/// If the node dies before that, it asks after its next start, because the pauses are on its disk.
/// If it dies afterwards, the other nodes finish the change like any other.
class FenceRequests {
 public:
  struct Seams {
    const Clock& clock;
    Log& log;
    const Membership& members;
    const Voting& voting;
    EpochDecisions& decisions;
  };
  explicit FenceRequests(Seams seams) : seams_(seams) {}

  /// Proposes a fence if one is due. Call this about once a second, while this node is a member.
  void look(const WeakCopies& copies);
  /// Says why this node cannot get the fence that it needs, and what to do. Returns nullopt if
  /// nothing is in the way.
  [[nodiscard]] const std::optional<std::string>& obstacle() const { return obstacle_; }

 private:
  [[nodiscard]] std::optional<std::string> lack_of_voters() const;
  void set_obstacle(std::optional<std::string> obstacle);
  void propose(const std::vector<PartitionId>& partitions);

  Seams seams_;
  std::optional<Instant> needed_since_;
  Instant not_before_;
  unsigned recent_ = 0;  // how many proposals have followed each other closely
  std::optional<std::string> obstacle_;
};

}  // namespace coterie
