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
#include "ring/plan/plan.h"
#include "ring/plan/quorum_steps.h"
#include "ring/plan/room.h"

namespace coterie::plan {

/// Facts for the report that the epoch does not contain. If a fact is unknown, the report leaves
/// out the numbers that need it.
struct PlanFacts {
  /// For each partition: the size of one copy. Empty if unknown.
  std::vector<std::uint64_t> partition_bytes;
  std::map<NodeId, std::uint64_t> free_bytes;  ///< free disk space of each node
  std::map<NodeId, std::uint64_t> held_bytes;  ///< size of the data that each node holds
  std::map<NodeId, std::uint32_t> shards;      ///< number of shards of each node
  /// The measured rate at which data streams into one node, or 0 if unknown. Several nodes can
  /// receive at this rate at the same time.
  std::uint64_t bytes_a_second = 0;
  /// The highest rate that the settings allow; 0 if unknown.
  std::uint64_t bytes_a_second_most = 0;
  std::vector<NodeId> unreachable;  ///< members that do not answer when the report is made
  /// Copies that may lack data, so that they count towards no quorum.
  MarkedCopies unsure;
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
  std::string zone;  ///< the zone after the change; if the node leaves, the zone before
  std::uint32_t partitions_before = 0;
  std::uint32_t partitions_after = 0;
  /// The node's fair share: its weight divided by the sum of all weights, or 0 if it is not a
  /// member. A node with a very high weight owns less, because it holds at most one copy of each
  /// partition.
  double fair_before = 0;
  double fair_after = 0;
  double share_before = 0;  ///< the part of all copies that the node owns
  double share_after = 0;
  std::uint32_t gained = 0;  ///< number of partitions that the node gets
  std::uint32_t lost = 0;
  /// The disk space for the node's new copies, which it needs before it can delete old ones. If
  /// this plan gives the node any copies, those that earlier changes still bring count, too.
  Room needs;
  std::optional<std::uint64_t> bytes_free;  ///< free disk space; empty if unknown
  /// Size of the data that the node holds; empty if unknown.
  std::optional<std::uint64_t> bytes_held;

  [[nodiscard]] bool has_room() const { return !bytes_free || needs.bytes() <= *bytes_free; }
};

/// The consequences of a plan in numbers, for people and tools. Fields with "before" in their name
/// describe the ring without this plan, once the changes under way have ended.
struct PlanReport {
  std::vector<PairReport> pairs;  ///< sorted by source, then by new owner
  std::vector<NodeReport> nodes;  ///< all nodes that are members before or after, sorted by id
  std::uint32_t changing = 0;     ///< number of partitions that the plan changes
  /// The number of partitions in which only the order of the owners changes. They move no data.
  std::uint32_t reordered = 0;
  FullestNode fullest_before;
  FullestNode fullest_after;
  /// The number of partitions whose owners are in fewer than min(N, zones) zones.
  std::uint32_t zones_violated_before = 0;
  std::uint32_t zones_violated_after = 0;
  /// The number of new copies that will lack acknowledged writes, because too few old owners are
  /// alive.
  std::uint32_t without_source = 0;
  std::uint64_t bytes = 0;  ///< size of all copies that move
  /// The time until all new owners have their copies, at the measured rate.
  std::optional<double> seconds;
  /// The time until all new owners have their copies, at the highest rate that the settings allow.
  std::optional<double> seconds_least;
  /// The quorums at each step. Removed nodes, nodes that do not answer, and unsure copies do not
  /// count.
  std::vector<StepQuorums> steps;
  /// How many more nodes and zones may fail before the change. Unreachable nodes count as failed.
  Tolerance may_fail_before;
  /// How many more nodes and zones may fail after the change.
  Tolerance may_fail_after;
  std::vector<std::string> warnings;  ///< what gets worse with the plan; it can still be committed
  /// Why the plan should not be committed. Empty if nothing is wrong.
  std::vector<std::string> problems;
  std::string why_never;  ///< why the plan cannot be committed even by force; empty if it can

  [[nodiscard]] bool has_quorums() const;
};

/// Makes the report of a plan, which must have been made from `base`.
[[nodiscard]] PlanReport report_of(const Epoch& base, const Plan& plan, const PlanFacts& facts);

}  // namespace coterie::plan
