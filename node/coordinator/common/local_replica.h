#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/policy.h"
#include "base/session/floors.h"
#include "base/wire/messages_registers.h"
#include "node/coordinator/common/placement.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// Identifies one reply that an operation is waiting for. Messages to peers carry the tag as the
/// frame's request id. Tags are unique among this coordinator's requests in flight.
using Tag = Id<struct OperationTag, std::uint64_t>;

/// The result of LocalReplica::mint().
///
/// Every Local* result says whether its data is durable yet; the durability setting of the bucket
/// or the put defines what counts as durable. If the data becomes durable later, the shard then
/// calls Coordinator::on_local_durable(tag), but never from inside the LocalReplica call.
struct LocalMinted {
  /// The record to send to the other owners, including the new dot. If the put is a retry and
  /// already has a dot, this is the currently stored record. Valid until the next call on this
  /// LocalReplica.
  BytesView record;
  /// The context for the client's reply.
  Bytes context;
  Generation generation;
  Dot dot;
  Timestamp timestamp;
  std::uint16_t siblings = 0;
  bool is_durable = false;
  Bytes outcomes = {};  ///< of a change in a merging bucket
};

struct LocalMerged {
  bool is_durable = false;
};

struct LocalRead {
  std::uint64_t digest = 0;  ///< the digest of the record, or 0 if there is no record
  Bytes record;
  Generation generation;
  Generation purged;
  bool is_durable = false;
};

struct LocalScan {
  struct Entry {
    Bytes key;
    Bytes record;
  };
  std::vector<Entry> entries;
  bool is_truncated = false;
  Generation generation;
  Generation purged;
  bool is_durable = false;
  Bytes reach = {};  ///< this field and the next two are as in wire::ReplicaScanReply
  bool lacks_dead = false;
  std::uint64_t dead_hash = 0;
};

/// What the read before a write has found on other nodes.
struct SeenRecord {
  BytesView record;       ///< empty if they have nothing that this node lacks
  Generation generation;  ///< the lowest under which a part of the record was read
};

/// A put, with everything needed to mint its dot.
struct LocalPut {
  BytesView key;
  const wire::Put& put;
  /// The expiry time in wall-clock milliseconds; 0 if the value never expires.
  std::uint64_t expires_ms = 0;
  Resolver resolver = Resolver::siblings;
  Durability durability = Durability::commit;
  WallTime now;
  /// The owner for which this node keeps the write. Used only if this node is a fallback.
  NodeId intended;
  /// The number of owners that must hold the write before its hint may be erased. Used only if this
  /// node is a fallback.
  std::uint8_t owners = 0;
  bool is_restore = false;  ///< true if the put restores a backup's value into a staging bucket
  std::uint64_t default_time_to_live_ms = 0;  ///< the bucket's; used only if it merges
  SeenRecord seen = {};                       ///< is merged into the local record first
  WallTime trusted_until = WallTime::max();   ///< as in Now
  Instant time = {};                          ///< the same moment as `now`
  bool must_not_run = false;                  ///< as in replica::MintRequest
};

/// What this node knows about a key for a session (docs/internals/sessions.md).
struct SessionStanding {
  std::uint32_t cluster = 0;  ///< as in session::Demand
  std::uint64_t epoch = 0;
  std::uint64_t ring = 0;  ///< for session::tag_of()
  session::Holders own_site = session::Holders::majority_in({});
  std::uint64_t horizon_ms = 0;         ///< of this node's copy
  std::uint64_t lowest_horizon_ms = 0;  ///< as in session::Receipt
  bool is_everywhere = false;           ///< all owners have what this copy has of the partition key
  WallTime purged_at = WallTime::max();  ///< the time of the copy's last purge, if that is known
};

/// The coordinator's interface to the copies on this node. Its implementations are in
/// node/shard/copies. They use the functions of node/replica and the Store. All calls are
/// synchronous, run on the shard's loop, and never call the coordinator.
class LocalReplica {
 public:
  virtual ~LocalReplica() = default;

  /// Checks that the copy may mint (check_scope()). Then reads the record, mints the dot and
  /// appends the new record to the log. An error means that nothing was written: the put was
  /// certainly not executed.
  [[nodiscard]] virtual Result<LocalMinted> mint(const wire::ReplicaScope& scope,
                                                 const LocalPut& put, Tag tag) = 0;
  /// Merges `record` into this node's copy for read repair. If the local record is damaged,
  /// `record` may replace it (see MergeOptions).
  [[nodiscard]] virtual Result<LocalMerged> merge(const wire::ReplicaScope& scope, BytesView key,
                                                  BytesView record, Resolver resolver, Tag tag) = 0;
  /// Reads a key from this node's copy. `durability` determines when the record counts as durable;
  /// it defaults to the bucket's setting.
  [[nodiscard]] virtual Result<LocalRead> read(const wire::ReplicaScope& scope, BytesView key,
                                               std::optional<Durability> durability, Tag tag) = 0;
  /// Scans this node's copy just as a peer would for the same message. A truncated page has at
  /// least one record or a `reach`.
  [[nodiscard]] virtual Result<LocalScan> scan(const wire::ReplicaScan& message, Tag tag) = 0;
  /// `key` may be empty. If `session_at` is set, a session asks, so the horizons must move.
  [[nodiscard]] virtual SessionStanding standing(PartitionId /*partition*/, BytesView /*key*/,
                                                 std::optional<Instant> /*session_at*/) {
    return {};
  }
  /// This node's own vote in the Paxos prepare phase of a change to a register. promise() casts
  /// this vote, and accept() casts the vote of the second phase
  /// (node/replica/register_votes.h).
  struct Promised {
    bool is_granted = false;
    std::uint64_t promised = 0;
    Bytes record;
    bool is_durable = false;
  };
  [[nodiscard]] virtual Result<Promised> promise(const wire::RegisterPrepare& /*message*/,
                                                 Tag /*tag*/) {
    return fail(ErrorCode::refused, "this node keeps no registers");
  }
  [[nodiscard]] virtual Result<LocalMerged> accept(const wire::ReplicaWrite& /*message*/,
                                                   Tag /*tag*/) {
    return fail(ErrorCode::refused, "this node keeps no registers");
  }
  /// Returns the stored bytes of a page of a register. The result is empty if the page is missing
  /// or cannot be read. The caller checks the page's version, so even a filling or unsure copy may
  /// answer.
  [[nodiscard]] virtual Bytes stored_page(BytesView /*key*/) { return {}; }
  /// Reads a key from a partition that this node no longer owns but has not erased yet. This serves
  /// puts that began while the node was still an owner. The result carries the generation of this
  /// copy's last purge, so any owner that has purged since then will refuse the record. Errors:
  /// not_owner, and store errors.
  [[nodiscard]] virtual Result<LocalRead> read_left(PartitionId partition, BytesView /*key*/) {
    return fail(ErrorCode::not_owner,
                "this node has left partition " + std::to_string(partition.value));
  }
  /// Call this on learning that an owner has purged at generation `purged`. It detects whether this
  /// node's copy has lost data.
  ///
  /// All owners reach a generation before any of them purges at it. So a complete copy with a lower
  /// generation must have been restored to an older state, and it becomes unsure.
  virtual void heard_of_purge(PartitionId partition, Generation purged) = 0;
};

}  // namespace coterie::coordinator
