#pragma once

#include <map>

#include "node/ports/admin/health/verdict.h"
#include "node/process/node.h"

namespace coterie::admin {

/// Extracts the parts of a node's status that judge() needs to assess the cluster's health.
[[nodiscard]] Facts facts_of(const NodeStatus& status);
[[nodiscard]] SeenState seen_state_of(const PeerView& peer);
/// See MemberFacts::is_cut_off.
[[nodiscard]] bool is_cut_off(const NodeStatus& status, NodeId node);

/// A node's counters, summed over all its shards.
struct Totals {
  std::uint64_t records = 0;
  std::uint64_t log_bytes = 0;
  std::uint64_t data_bytes = 0;
  std::uint64_t value_bytes = 0;  // the part of `data_bytes` that lies in value files
  Encryption encryption = Encryption::off;
  std::uint64_t overlay_bytes = 0;
  std::size_t connections = 0;
  std::size_t operations = 0;
  std::size_t waiting_for_log = 0;
  std::uint64_t gets = 0;
  std::uint64_t puts = 0;
  std::uint64_t scans = 0;
  std::uint64_t failed = 0;
  std::uint64_t refused = 0;
  std::uint64_t hints_left = 0;     // how many hints were written since the process started
  std::uint64_t hints_waiting = 0;  // hints whose records have not been delivered yet
  std::uint64_t repairs = 0;
  std::uint64_t damaged_records = 0;
  std::size_t unsure_copies = 0;
  std::size_t copies_in_doubt = 0;
  /// For each unreachable owner, the tombstones and expired values that cannot be purged until that
  /// owner returns.
  std::map<NodeId, transfer::PurgeStatus::Waiting> tombstones;
  std::uint64_t tombstones_differing = 0;
  Histogram get_latency;
  Histogram put_latency;
};
[[nodiscard]] Totals totals_of(const std::vector<ShardStatus>& shards);

}  // namespace coterie::admin
