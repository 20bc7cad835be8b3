#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/partition_marks.h"
#include "ring/plan/balance.h"
#include "ring/plan/disk_need.h"
#include "ring/plan/plan.h"
#include "ring/plan/quorum_steps.h"

namespace coterie::plan {

/// Inputs to the plan report that are not part of the epoch. If an input is unknown, the report
/// omits the figures that depend on it.
struct PlanFacts {
  /// For each partition: the size of one copy. Empty if unknown.
  std::vector<std::uint64_t> partition_bytes;
  std::map<NodeId, std::uint64_t> free_bytes;  ///< free disk space of each node
  std::map<NodeId, std::uint64_t> held_bytes;  ///< size of the data that each node holds
  std::map<NodeId, std::uint32_t> shards;      ///< how many shards each node has
  /// The measured rate at which data streams into one node, or 0 if unknown. Several nodes can
  /// receive at this rate at the same time.
  std::uint64_t bytes_a_second = 0;
  /// The maximum streaming rate that the settings allow; 0 if unknown.
  std::uint64_t bytes_a_second_most = 0;
  std::vector<NodeId> unreachable;  ///< members that do not answer when the report is made
  /// Copies that are no source and count towards no quorum. They may lack acknowledged writes, or
  /// their disk has failed.
  MarkedCopies unsure;
  /// Copies that do not vote in linearizable buckets until their partition's next configuration.
  MarkedCopies without_votes = {};
  /// If a disk is full: its copies, and those of `unsure`. Otherwise this may be empty.
  MarkedCopies without_writes = {};
};

/// The copies that one node sends to another.
struct PairReport {
  NodeId source;
  NodeId new_owner;
  std::uint32_t partitions = 0;
  std::uint64_t bytes = 0;
};

struct NodeReport {
  NodeId node;
  std::string zone;  ///< the node's zone after the change; for a leaving node, its current zone
  std::uint32_t partitions_before = 0;
  std::uint32_t partitions_after = 0;
  /// The node's fair share of the data: its weight divided by the sum of the weights in its site,
  /// times the site's share of the copies. It is 0 for a witness, and if the node is not a member.
  /// A node with a very high weight gets less than its share, because it holds at most one copy of
  /// each partition.
  double fair_before = 0;
  double fair_after = 0;
  double share_before = 0;  ///< the fraction of all copies that the node owns before the change
  double share_after = 0;
  std::uint32_t gained = 0;  ///< number of partitions that the node gets
  std::uint32_t lost = 0;
  /// The free disk space that the node needs, because its new copies arrive before old ones are
  /// deleted. For a node that gains copies in this plan, it includes the copies that are still on
  /// their way from earlier changes.
  DiskNeed needs;
  std::optional<std::uint64_t> bytes_free;  ///< free disk space; empty if unknown
  /// Size of the data that the node holds; empty if unknown.
  std::optional<std::uint64_t> bytes_held;
  std::string site = {};
  bool is_witness = false;

  [[nodiscard]] bool has_room() const { return !bytes_free || needs.bytes() <= *bytes_free; }
};

/// The effects of a plan in numbers, for operators and tools. Fields with "before" in their name
/// describe the ring as it would be without this plan, after the changes in progress have ended.
struct PlanReport {
  /// The copies that move between each pair of nodes, sorted by source, then by new owner.
  std::vector<PairReport> pairs;
  /// All nodes that are members before or after the change, sorted by id.
  std::vector<NodeReport> nodes;
  std::uint32_t changing = 0;  ///< number of partitions that the plan changes
  /// The number of partitions in which only the order of the owners changes. No data moves for
  /// these partitions.
  std::uint32_t reordered = 0;
  FullestNode fullest_before;
  FullestNode fullest_after;
  /// The number of partitions whose owners are in fewer than min(N, zones) zones.
  std::uint32_t zones_violated_before = 0;
  std::uint32_t zones_violated_after = 0;
  /// The number of new copies that will lack acknowledged writes, because too few old owners are
  /// alive.
  std::uint32_t without_source = 0;
  std::uint64_t bytes = 0;                ///< size of all copies that move
  std::uint64_t bytes_between_sites = 0;  ///< the part of `bytes` that goes to another site
  /// The estimated time until all new owners have their copies, at the measured transfer rate.
  std::optional<double> seconds;
  /// The time until all new owners have their copies, at the highest rate that the settings allow.
  std::optional<double> seconds_least;
  /// The time that the change should not exceed, even beside clients.
  std::optional<double> seconds_most;
  /// For each step of the change, whether enough owners are available for reads and writes. Removed
  /// nodes, unreachable nodes and unsure copies count as unavailable.
  std::vector<StepQuorums> steps;
  /// How many more nodes and zones may fail if the plan is not carried out. Unreachable nodes count
  /// as already failed.
  Tolerance may_fail_before;
  /// How many more node and zone failures the cluster tolerates after the change.
  Tolerance may_fail_after;
  std::vector<std::string> warnings;  ///< drawbacks of the plan that do not prevent committing it
  /// Why the plan should not be committed. Empty if nothing is wrong.
  std::vector<std::string> problems;
  std::string why_never;  ///< why the plan cannot be committed even by force; empty if it can

  [[nodiscard]] bool has_quorums() const;
};

/// Builds the report for `plan`. `base` must be the epoch from which the plan was computed.
[[nodiscard]] PlanReport report_of(const Epoch& base, const Plan& plan, const PlanFacts& facts);

}  // namespace coterie::plan
