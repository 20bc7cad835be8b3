#pragma once

#include <optional>
#include <string>

#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/history.h"

namespace coterie::sim {

struct Violation {
  std::string oracle;
  std::string story;
};

/// Checks what must hold for every read, even during faults. It knows only what clients saw.
/// - A read with R + W > N that begins after a put was acknowledged returns the put's value or one
///   that covers it. For an lww key, it returns no value that is older than the put.
/// - The read returns no value that an acknowledged write had replaced before.
/// - Every value was written by a put that was not refused. No value comes twice, and none has
///   expired.
/// The same holds for each key that a page of a scan has gone past. A write replaces the values
/// that its context covers.
/// The first two rules do not hold for writes that a power loss may take. In an interval bucket,
/// these are writes for which as many nodes lost power, or had copies destroyed, as had to
/// acknowledge them. In other buckets, these are interval writes after any power loss.
[[nodiscard]] std::optional<Violation> check_history(const History& history);

/// If the run has not damaged any data, checks that no node takes one of its copies for damaged.
/// All nodes must be ready.
[[nodiscard]] std::optional<Violation> check_sure(Cluster& cluster, const History& history);

/// Checks that every copy counts towards quorums. All nodes must be ready.
[[nodiscard]] std::optional<Violation> check_refilled(Cluster& cluster);

/// After a power loss, copies must be compared before they answer all reads. Checks that this has
/// happened everywhere. All nodes must be ready.
[[nodiscard]] std::optional<Violation> check_doubts_ended(Cluster& cluster);

/// Checks that all owners of each key hold the same bytes, and that each copy's hash tree matches
/// its records. Before that, everything must have been compared, or read with R = N, and no request
/// may be under way. All nodes must be ready.
[[nodiscard]] std::optional<Violation> check_copies(Cluster& cluster, const History& history);

/// Checks the stored records after a scrub of all nodes. Nothing may have been read since. All
/// checksums must be right, and each copy's hash tree must match its records. All nodes must be
/// ready.
[[nodiscard]] std::optional<Violation> check_disks(Cluster& cluster);

/// Checks the result of a few purges. The copies must be equal before that. If all owners of a key
/// count towards quorums, none of them may still have a deleted record. No copy may have missed a
/// purge, unless a fault has given a node old data.
[[nodiscard]] std::optional<Violation> check_purged(Cluster& cluster, const History& history,
                                                    Duration waited);

}  // namespace coterie::sim
