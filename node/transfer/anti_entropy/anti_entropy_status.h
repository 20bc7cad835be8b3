#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"

namespace coterie::transfer {

/// The settings of anti-entropy ([anti_entropy], docs/reference/configuration.md).
struct AntiEntropyOptions {
  bool enabled = true;
  /// The interval between periodic comparisons of all partitions.
  Duration interval = std::chrono::minutes(10);
  /// How long to wait before a differing key is compared again.
  Duration pause = std::chrono::seconds(1);
  /// The maximum number of bytes per second that anti-entropy may send and receive.
  std::uint64_t bytes_a_second = 16U << 20;
  /// The maximum CPU usage of anti-entropy, as a percentage of one core.
  std::uint32_t cpu_percent = 20;
  /// Periodic comparisons start only between these two hours of the day (UTC). If the two are
  /// equal, there is no restriction.
  std::uint32_t from_hour = 0;
  std::uint32_t to_hour = 0;
};

/// What a repair or verify compares: all of this shard's data, the partitions shared with one node,
/// one partition, or one bucket.
using RepairScope = std::variant<std::monostate, NodeId, PartitionId, BucketId>;

enum class RepairAction : std::uint8_t {
  repair,
  verify,  ///< reports differences and changes nothing
};

enum class RepairReason : std::uint8_t {
  started,  ///< this node has just started
  scheduled,
  returned,   ///< the other node is reachable again
  marked,     ///< the other node is known to lack writes
  refilling,  ///< this node's copy may lack data
  command,
  unchecked,  ///< it is unknown whether another site has the writes of this one
  sessions,   ///< sessions wait for the horizons to move
};
[[nodiscard]] const char* name(RepairReason reason);

/// A key whose records still differed when the command `verify` compared them a second time.
struct DifferingKey {
  PartitionId partition;
  NodeId other;
  Bytes key;  ///< the key in the form in which it is stored (storage/records/key.h)
};

/// The progress of an operator's repair or verify command, and its result once it has ended.
struct RepairCommand {
  RepairScope scope;
  RepairAction action = RepairAction::repair;
  WallTime began;
  std::optional<WallTime> ended;
  bool is_cancelled = false;
  /// The number of pairs of copies to compare. A partition counts once for each other owner.
  std::size_t partitions = 0;
  std::size_t partitions_done = 0;
  std::size_t partitions_failed = 0;
  std::string last_failure;  ///< the message of the last failure; empty if there was none
  std::uint64_t differing = 0;
  std::uint64_t repaired = 0;
  std::uint64_t failed_keys = 0;
  std::uint64_t bytes = 0;
  /// The estimated time until the repair or verify finishes. nullopt until the first partition is
  /// done.
  std::optional<std::chrono::seconds> left;
  /// The differing keys that a `verify` found, at most limits::verify_keys.
  std::vector<DifferingKey> keys;
};

/// The state of a shard's anti-entropy at one moment, for status and metrics.
struct AntiEntropyStatus {
  bool is_enabled = false;
  bool is_paused = false;
  struct Round {
    RepairReason reason = RepairReason::scheduled;
    NodeId other;
    std::size_t partitions = 0;
    std::size_t partitions_done = 0;
  };
  std::optional<Round> running;
  /// The most recent repair or verify, whether running or finished.
  std::optional<RepairCommand> command;
  std::size_t waiting_rounds = 0;
  /// For each partition, the time at which its copies were last known to agree: all owners have
  /// every write that any of them held at that time. Only the owner with the lowest node id knows
  /// this time, because it compares its copy with all others.
  std::map<PartitionId, WallTime> verified;
  std::vector<PartitionId> refilling;  ///< partitions whose copy on this node may lack data
  std::size_t damaged_waiting = 0;     ///< records with a bad checksum that are not repaired yet
  std::uint64_t damaged_refilled = 0;
  std::uint64_t copies_refilled = 0;
  std::uint64_t rounds = 0;
  std::uint64_t rounds_failed = 0;
  std::uint64_t partitions_compared = 0;
  /// Comparisons that ended immediately because the two copies were identical.
  std::uint64_t partitions_equal = 0;
  std::uint64_t keys_looked_at = 0;  ///< keys that seemed to differ and were compared a second time
  std::uint64_t keys_differing = 0;  ///< keys that still differed in the second comparison
  std::uint64_t keys_failed = 0;
  std::uint64_t records_pulled = 0;
  std::uint64_t records_pushed = 0;
  std::uint64_t bytes = 0;  ///< total size of the frames sent and received
};

}  // namespace coterie::transfer
