#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/policy.h"
#include "tests/sim/env/world.h"

namespace coterie::sim {

/// Indexes into History::operations and History::keys.
using OperationIndex = std::size_t;
using KeyIndex = std::size_t;

enum class OperationKind : std::uint8_t { get, put, remove, scan };
enum class Outcome : std::uint8_t {
  pending,  // there is no answer yet
  done,
  refused,  // the error says that nothing was executed
  unknown,
};

/// A client's request and the answer that it got. Every put has a unique value, from which the
/// operation can be found.
struct Operation {
  OperationKind kind = OperationKind::get;
  KeyIndex key = 0;
  NodeIndex client;
  NodeIndex node;
  Instant begin;
  Instant end = Instant::max();
  Outcome outcome = Outcome::pending;
  /// The request's R or W.
  std::uint32_t quorum = 0;
  Durability durability = Durability::commit;
  /// Fallbacks stood in for owners. Reads are certain to see the write only after the fallbacks
  /// have handed over their records.
  bool is_hinted = false;
  /// The operation from which the client had the context of this put or remove. Empty if it sent no
  /// context.
  std::optional<OperationIndex> context_of;
  /// Only for puts: whether the context in the reply covers this put itself. See context_after() in
  /// storage/records/versions.h.
  bool covers_itself = false;
  /// Only for puts. If it is 0, the value does not expire.
  Duration time_to_live{};
  /// If set, this get is part of a scan: it says what a page of the scan showed of this key.
  std::optional<OperationIndex> scan;
  /// Only for gets: the puts whose values were returned.
  std::vector<OperationIndex> values;
  /// Only for gets and scans: returned values that no client had written.
  std::vector<std::string> strange_values;
  std::uint32_t tries = 1;
  std::string error;
};

struct KeyHistory {
  std::string partition_key;
  std::string sort_key;
  BucketId bucket;
  Resolver resolver = Resolver::siblings;
  /// All operations on this key, in the order in which they began.
  std::vector<OperationIndex> operations;
};

/// Returns "key-3", or "key-3/s1" with a sort key.
[[nodiscard]] inline std::string name(const KeyHistory& key) {
  return key.sort_key.empty() ? key.partition_key : key.partition_key + "/" + key.sort_key;
}

struct PowerLoss {
  Instant when;
  NodeIndex node;
};

/// A fault that destroyed data of a node. All such faults of a run hit the same node.
struct Damage {
  Instant when;
  /// `owned` has all keys that the node owns, and `keys` those that it may have lost completely. Of
  /// its other keys, it may have lost only writes that were under way.
  std::set<KeyIndex> owned;
  std::set<KeyIndex> keys;
  /// Writes that were acknowledged before this time are not lost.
  Instant since = Instant::min();
  /// The node does not notice the damage at first. Until it is repaired, its answers may lack the
  /// destroyed data.
  bool is_silent = false;
  /// When the node noticed the damage after all. From then on, it answers `unsure`.
  Instant noticed_at = Instant::max();
};

/// A node emptied some of its copies, because they had missed a purge. That also destroyed the
/// newest writes in them.
struct Emptying {
  Instant when;
  std::set<KeyIndex> owned;
};

/// Everything that the clients of a run saw, and the faults that matter for it. The oracles use
/// this to judge the run.
struct History {
  /// The least W that buckets have after the resize. Empty if the run has no resize.
  std::optional<std::uint32_t> w_after_resize;
  std::uint32_t owners = 3;  // N, the number of owners of each partition
  std::vector<KeyHistory> keys;
  std::vector<Operation> operations;
  std::vector<PowerLoss> power_losses;
  /// At some time, the wall clock of a node was wrong. So nobody can say exactly when a value
  /// expires.
  bool has_wrong_clocks = false;
  std::vector<Damage> damages;
  std::vector<Emptying> emptyings;
  /// The time from which no fault was active, and no fallback held records for owners.
  Instant hints_gone_at = Instant::max();
  /// When the damaged node was wiped. From then on, its copies answer no requests.
  std::optional<Instant> wiped_at;
  /// An owner is gone for good. A power loss may have taken data from the others, and an operator
  /// has accepted that.
  bool is_loss_accepted = false;
  /// Nodes with damaged records that their hash trees do not show. A node stays in this set until
  /// it has been scrubbed.
  std::set<NodeIndex> wrong_trees;
  /// The site of each node, if reads and writes are local. Otherwise empty.
  std::map<NodeIndex, std::string> local_sites;
  /// For a site: the time from which its local writes must be readable in all sites.
  std::map<std::string, Instant> spread_at;
};

}  // namespace coterie::sim
