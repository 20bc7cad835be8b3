#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"

/// The changes that operators stage before they commit them (docs/architecture.md, Topology).
namespace coterie::plan {

struct Join {
  Member member;

  bool operator==(const Join&) const = default;
};

/// The new node `by` takes over the partitions of `node`, which then leaves the cluster.
struct Replace {
  NodeId node;
  Member by;
  /// True if `node` is gone for good. The change then does not wait for that node's fences.
  bool is_dead = false;

  bool operator==(const Replace&) const = default;
};

struct Weigh {
  NodeId node;
  std::uint32_t weight = 1;

  bool operator==(const Weigh&) const = default;
};

struct Rezone {
  NodeId node;
  std::string zone;

  bool operator==(const Rezone&) const = default;
};

struct Leave {
  NodeId node;

  bool operator==(const Leave&) const = default;
};

/// Removes a dead node. The resulting change of owners does not wait for that node's fences, so the
/// caller must make sure that the node is really dead.
struct Remove {
  NodeId node;

  bool operator==(const Remove&) const = default;
};

/// Gives every partition `count` copies. The members of a site that gets no copies any more leave
/// the cluster. If one of the sites has no members, the members without a site become its members.
struct Replicas {
  std::uint32_t count = 0;
  std::vector<Site> sites = {};  ///< how the copies are divided; empty in a ring without sites

  bool operator==(const Replicas&) const = default;
};

/// Puts a member into a site. A member that holds copies for a site cannot get another one.
struct Resite {
  NodeId node;
  std::string site;

  bool operator==(const Resite&) const = default;
};

/// Gives partitions the owners that the balancer has chosen (ring/autopilot/balancer.h). Without
/// moves, it undoes all balancing: each member gets the number of partitions that its weight says.
/// No other change can be staged beside it.
struct Balance {
  struct Move {
    Handover handover;
    /// The partition's configuration when the move was chosen. The move is refused in a later one.
    ConfigurationNumber configuration;

    bool operator==(const Move&) const = default;
  };
  std::vector<Move> moves = {};  ///< sorted by partition

  bool operator==(const Balance&) const = default;
};

/// One change that an operator has staged. Each node has at most one staged change.
using StagedChange =
    std::variant<Join, Replace, Weigh, Rezone, Leave, Remove, Replicas, Resite, Balance>;

/// Adds `change` to `staged`. All changes in `staged` must have been added by this function.
/// `former` lists the nodes that were members once. If there is an error, `staged` stays as it was,
/// and the message says what is wrong and what to do:
/// - not_found: the node is not a member
/// - invalid_argument: the weight, zone, address or id is not valid
/// - refused: any other reason
[[nodiscard]] Result<void> stage(const Epoch& base, std::span<const NodeId> former,
                                 std::vector<StagedChange>& staged, StagedChange change);

/// Refuses a new node that has the id of `other`, but another address. The error (`refused`) says
/// that one machine is a copy of the other, and what to do.
[[nodiscard]] Result<void> check_no_clone(const Member& newcomer, const Member& other);

/// Returns the node that the change concerns. For a `Replace`, returns the old and the new node.
/// For `Replicas` and `Balance`, returns no node.
[[nodiscard]] std::vector<NodeId> nodes_of(const StagedChange& change);

/// Returns how many copies each partition will have once the changes under way and the staged ones
/// have finished.
[[nodiscard]] std::uint32_t target_replicas(const Epoch& base,
                                            std::span<const StagedChange> staged);

/// Returns the sites after the running and the staged changes. Sites that have copies already keep
/// their order, because the first site coordinates linearizable buckets.
[[nodiscard]] std::vector<Site> target_sites(const Epoch& base,
                                             std::span<const StagedChange> staged);

/// Returns true if the ring has these copies once the changes under way have ended.
[[nodiscard]] bool is_target(const Epoch& base, const Replicas& replicas);

/// Returns a human-readable description of the change, such as "leave 0011...".
[[nodiscard]] std::string words(const StagedChange& change);

}  // namespace coterie::plan
