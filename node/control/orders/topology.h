#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/address.h"
#include "base/ids.h"
#include "node/control/epochs/change_driver.h"
#include "redis_formats/databases.h"
#include "ring/autopilot/balancer.h"
#include "ring/bucket.h"
#include "ring/bucket_entries.h"
#include "ring/epoch.h"
#include "ring/plan/plan.h"
#include "ring/plan/report.h"
#include "ring/plan/staged.h"

/// The orders with which operators change the ring, and the answers to them. All types are plain
/// data. Any node accepts orders. A staged change is stored only on the node that received the
/// order. It stays there, even across restarts, until an operator commits or removes it.
namespace coterie::topology {

/// An order to add the node at the given gossip address to the cluster. The node that receives the
/// order asks the new node for its id and settings.
struct JoinAt {
  Address gossip;
  /// The new node's weight. If not set, the new node's own setting is used.
  std::optional<std::uint32_t> weight;
  /// The new node's zone. If not set, the new node's own setting is used.
  std::optional<std::string> zone;
};

/// An order to replace `node`. The node whose gossip address is `by` takes over all its partitions.
struct ReplaceBy {
  NodeId node;
  Address by;
  bool is_dead = false;  ///< true if `node` is lost for good, so the change does not wait for it
  std::optional<std::string> zone = {};
};

/// An order to stage a change of the ring. To add or replace a node, use JoinAt or ReplaceBy rather
/// than plan::Join or plan::Replace: the new node must first be asked whether it can become a
/// member.
struct Stage {
  std::variant<JoinAt, ReplaceBy, plan::StagedChange> what;
};

/// Removes all staged changes that concern the node.
struct Unstage {
  NodeId node;
};

/// Removes all staged changes.
struct Clear {};

/// An order that only asks for the ring's current state, and changes nothing.
struct Look {};

/// An order to start the staged changes. `hash` identifies the plan that the operator has seen. The
/// order is refused if the plan has changed since, or if the plan's report lists problems and
/// `is_forced` is false.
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

/// Creates the two buckets of the file store (ring/file_store.h).
struct CreateFileStore {};

/// Changes settings of a bucket. See set_bucket in ring/bucket_entries.h.
struct SetBucket {
  std::string name;
  BucketSettings settings;
};

/// See create_index in ring/indexes/definitions.h.
struct CreateIndex {
  std::string bucket;
  Index index;
};

struct DropIndex {
  std::string bucket;
  std::string name;
};

/// Stores the Redis settings that a node has chosen for buckets without any. Nodes give this order
/// by themselves (node/ports/redis/server/adoption.h).
struct AdoptRedis {
  std::vector<redis::Choice> choices;
};

/// Deletes a bucket. See delete_bucket in ring/bucket_entries.h.
struct DeleteBucket {
  std::string name;
};

/// Removes all records of a bucket. See empty_bucket in ring/bucket_entries.h. The answer waits for
/// the members that can be reached.
struct EmptyBucket {
  std::string name;
  /// If set, the bucket must still have this id. So a late copy of the order erases nothing.
  std::optional<BucketId> id = {};
};

/// Gives the staging buckets of a restore their real names. See finish_restore in
/// ring/bucket_entries.h.
struct FinishRestore {
  std::string prefix;
  std::vector<std::string> names;
};

/// An order to shut out all requests that still use old bucket settings, such as a lower R.
/// Afterwards a bucket's W may be lowered. It runs as a change in which every partition keeps its
/// owners but gets a new configuration (transition::open_fence).
struct FenceBuckets {};

/// Starts a new lineage after a majority of the voters is permanently lost. The node that receives
/// this order creates the next epoch on its own, choosing voters that are not in `lost`. Send the
/// order once, to a single node, and only when none of the lost nodes is running. Without
/// `is_confirmed`, the order is refused with an error that explains the risks.
struct ForceLineage {
  std::vector<NodeId> lost;
  bool is_confirmed = false;
};

/// Changes the policy of the autopilot. A setting that is not given stays as it is.
struct SetAutopilot {
  std::optional<bool> joins = {};
  std::optional<std::chrono::seconds> replace_after = {};
  std::optional<bool> balances = {};
  std::optional<bool> is_dry_run = {};
  std::optional<std::uint32_t> percent_per_day = {};
  std::optional<std::chrono::seconds> patience = {};
};

/// Measures the load, and stages the moves that the autopilot would make to balance it. They
/// replace an earlier staged balance. If nothing is worth moving, nothing is staged.
struct StageBalance {
  bool resets = false;  ///< stage the plan that undoes all balancing instead
};

/// Changes the rates of streams and repairs. A rate that is not given stays as it is.
struct SetRates {
  std::optional<std::uint64_t> stream_bytes = {};
  std::optional<std::uint64_t> repair_bytes = {};
};

using Order =
    std::variant<Look, Stage, Unstage, Clear, Commit, Abort, Pause, CreateBucket, SetBucket,
                 AdoptRedis, DeleteBucket, EmptyBucket, FinishRestore, FenceBuckets, ForceLineage,
                 CreateFileStore, SetAutopilot, StageBalance, CreateIndex, DropIndex, SetRates>;

/// The state of the ring after an order was carried out.
struct Answer {
  std::shared_ptr<const Epoch> epoch;  ///< the newest epoch that the answering node knows
  std::vector<plan::StagedChange> staged;
  std::optional<plan::Plan> plan;  ///< the plan for the staged changes
  /// The expected effects of `plan`, based on data from the nodes that could be reached.
  plan::PlanReport report;
  /// Why the staged changes could not be planned. Empty if `plan` is set or nothing is staged.
  std::string why_no_plan;
  std::vector<ChangeProgress> changes;
  /// The id of the change that a `Commit` order started, or nullopt if no partitions move.
  std::optional<std::uint64_t> begun;
  /// The staged changes that were dropped because the ring has since changed, each with the reason.
  /// They stay in this list until the next `Clear` order.
  std::vector<std::string> dropped;
  /// The loads that a `StageBalance` order has measured, and those that it expects afterwards.
  std::optional<autopilot::Balancing> balancing = {};
  /// After an `EmptyBucket` order, the members that may still serve the former records.
  std::optional<std::vector<NodeId>> unconfirmed = {};
};

}  // namespace coterie::topology
