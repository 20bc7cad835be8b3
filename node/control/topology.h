#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/address.h"
#include "base/ids.h"
#include "node/control/change_driver.h"
#include "ring/bucket.h"
#include "ring/bucket_entries.h"
#include "ring/epoch.h"
#include "ring/plan/plan.h"
#include "ring/plan/report.h"
#include "ring/plan/staged.h"

/// The orders that operators give about the ring, and the answers. All types are plain data. Any
/// node accepts the orders. A staged change is stored only at the node that received the order. It
/// stays there, even across restarts, until the order `Commit` begins it or an operator removes it.
namespace coterie::topology {

/// Orders that the node with this gossip door shall join. The node that receives the order asks the
/// new node for its id and settings.
struct JoinAt {
  Address gossip;
  /// The new node's weight. If empty, the one in its configuration is used.
  std::optional<std::uint32_t> weight;
  /// The new node's zone. If empty, the one in its configuration is used.
  std::optional<std::string> zone;
};

/// Orders that the node with the gossip door `by` shall take over all partitions of `node`.
struct ReplaceBy {
  NodeId node;
  Address by;
  bool is_dead = false;  ///< whether `node` is lost for good, as in plan::Replace
};

/// Stages a change. Use JoinAt and ReplaceBy instead of plan::Join and plan::Replace, because the
/// new node must first be asked whether it can become a member.
struct Stage {
  std::variant<JoinAt, ReplaceBy, plan::StagedChange> what;
};

/// Removes all staged changes that concern the node.
struct Unstage {
  NodeId node;
};

/// Removes all staged changes.
struct Clear {};

/// Asks for the current state, and changes nothing.
struct Look {};

/// Begins the staged changes, if the hash of their plan is still `hash` and the plan has no
/// problems. If `is_forced` is true, they begin in spite of the problems in Answer::report.
struct Commit {
  std::uint64_t hash = 0;
  bool is_forced = false;
};

struct Abort {
  std::uint64_t change = 0;
};

struct Pause {
  std::uint64_t change = 0;
  bool is_paused = true;  ///< true pauses the change, false resumes it
};

/// Creates a bucket and gives it an id.
struct CreateBucket {
  Bucket bucket;
};

/// Changes settings of a bucket. See set_bucket in ring/bucket_entries.h.
struct SetBucket {
  std::string name;
  BucketSettings settings;
};

/// Deletes a bucket. See delete_bucket in ring/bucket_entries.h.
struct DeleteBucket {
  std::string name;
};

/// Gives the staging buckets of a restore their real names. See finish_restore in
/// ring/bucket_entries.h.
struct FinishRestore {
  std::string prefix;
  std::vector<std::string> names;
};

/// Begins a change in which every partition keeps its owners, but gets a new configuration
/// (transition::open_fence). When this change has finished, the W of a bucket may be lowered.
struct FenceBuckets {};

/// Makes a new lineage when most voters are gone for good. The node that receives this order makes
/// the next epoch alone, with voters that are not in `lost`. Send the order to only one node, and
/// only once. None of the lost nodes may still run. Without `is_confirmed`, the order is refused,
/// and the error says what may be lost.
struct ForceLineage {
  std::vector<NodeId> lost;
  bool is_confirmed = false;
};

using Order = std::variant<Look, Stage, Unstage, Clear, Commit, Abort, Pause, CreateBucket,
                           SetBucket, DeleteBucket, FinishRestore, FenceBuckets, ForceLineage>;

/// The state of the ring after an order was carried out.
struct Answer {
  std::shared_ptr<const Epoch> epoch;  ///< the newest epoch that the answering node knows
  std::vector<plan::StagedChange> staged;
  std::optional<plan::Plan> plan;  ///< the plan for the staged changes
  plan::PlanReport report;         ///< what `plan` would do, according to the nodes that answered
  /// why there is no plan for the staged changes; empty if there is one
  std::string why_no_plan;
  std::vector<ChangeProgress> changes;
  /// The id of the change that the order `Commit` has begun; empty if no partitions move.
  std::optional<std::uint64_t> begun;
  /// Staged changes that have become impossible because the ring has changed, with the reasons.
  /// They stay in this list until the next order `Clear`.
  std::vector<std::string> dropped;
};

}  // namespace coterie::topology
