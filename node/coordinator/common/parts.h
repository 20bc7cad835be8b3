#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/limits.h"
#include "base/limits/transaction_limits.h"
#include "node/coordinator/common/latency_tracker.h"
#include "node/coordinator/common/local_replica.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/coordinator/common/outbox.h"
#include "node/coordinator/common/peer_load.h"
#include "node/coordinator/common/place_states.h"
#include "node/coordinator/common/placement.h"
#include "node/coordinator/common/slab.h"
#include "node/coordinator/common/spread_versions.h"
#include "node/coordinator/common/timer_wheel.h"
#include "node/coordinator/common/waits.h"
#include "node/registers/functions.h"
#include "ring/transition/place_quorum.h"
#include "storage/records/record_roles.h"

namespace coterie::coordinator {

struct Options {
  std::size_t operations = limits::operations_a_shard;
  std::size_t waiting_puts = limits::waiting_puts_a_shard;
  std::size_t remembered_requests = limits::request_ids_a_shard;
  std::size_t held_bytes = limits::in_flight_bytes_a_shard;
  std::size_t borrowed_bytes = limits::transaction_bytes_a_shard;
  RunId run;  ///< the id of this run, which is part of each ballot
  /// The register functions of client protocols. They must outlive the coordinator.
  std::span<const registers::Function> functions = {};
  /// Reads the clock. Unlike the `now` of an event, it advances during that event. May be empty.
  std::function<Instant()> running_now = {};
  /// Returns the start of the loop's turn. If this is not set, gets are not grouped by peer.
  std::function<Instant()> turn_began = {};
  MemoryGauge memory = {};
  /// Returns the error for growth of a bucket that is at its size limit. May be empty.
  std::function<std::optional<Error>(BucketId)> bucket_refusal = {};
};

/// Event counts since the coordinator was created, for metrics.
struct Counters {
  std::uint64_t puts = 0;
  std::uint64_t gets = 0;
  std::uint64_t scans = 0;
  std::uint64_t failed = 0;   ///< requests answered with an error
  std::uint64_t unknown = 0;  ///< failed puts that may still have taken effect
  std::uint64_t weak = 0;     ///< requests that asked fewer owners than the bucket's R or W
  std::uint64_t recognised = 0;
  std::uint64_t hints = 0;
  std::uint64_t stood_in = 0;  ///< how often a fallback was asked to take an owner's place
  /// The number of writes resent and reads restarted because of a purge or a change of owners.
  std::uint64_t resends = 0;
  std::uint64_t mismatches = 0;  ///< reads for which the owners' answers differed
  std::uint64_t repairs = 0;     ///< records that read repair sent to outdated owners
  std::uint64_t hedges = 0;
  std::uint64_t grouped = 0;  ///< gets that shared a packet with an earlier one; see PeerLoad
  std::uint64_t widened = 0;  ///< how often a read needed more than R owners to meet its floors
  std::uint64_t spread = 0;   ///< recent records that the gets of sessions sent to another owner
  std::uint64_t bad_answers = 0;  ///< records from other nodes that could not be decoded
  std::uint64_t applies = 0;      ///< requests on registers
  /// The number of Paxos rounds on registers that failed because another coordinator had a higher
  /// ballot or too few owners answered.
  std::uint64_t rounds_lost = 0;
  std::uint64_t expired_records = 0;  ///< expired records that were removed from registers
};

/// A predicate that tells whether a lost connection carried the requests for a given partition.
/// There may be a separate connection to each shard of a peer.
using Carried = std::function<bool(PartitionId)>;

/// If too few owners can be reached, the client is told to retry after this time.
inline constexpr std::uint32_t unavailable_retry_ms = 100;
/// If the disks of too many owners are full, the client is told to retry after this time. It is so
/// long that clients report the error at once, instead of retrying until their deadline.
inline constexpr std::uint32_t full_disk_retry_ms = 10000;

struct Later;
struct TagParts;

/// The state that puts, gets and scans share.
struct Parts {
  NodeId self;
  const RecordRoles& roles;
  LocalReplica& local;
  Outbox& outbox;
  Options options;
  TimerWheel timers;
  PeerLoad load;
  LatencyTracker read_latency;
  HedgeBudget hedges;
  Counters counters;
  bool under_pressure = false;
  /// The total size of the records held by reads in progress. Even a small request may fetch large
  /// records, so no new read starts once this reaches Options::held_bytes.
  std::size_t held_bytes = 0;
  OwnerTimes owner_times;
  /// While a request is being answered, this says how long it waited for the disk and for other
  /// nodes. Set by the `Answering` class.
  const Waits* answered_waits = nullptr;
  SpreadVersions spread = {};

  [[nodiscard]] bool is_full() const { return held_bytes >= options.held_bytes; }
  /// These return the peers' load for planning a get or a scan. Scans join no group.
  [[nodiscard]] const PeerLoad& load_for_get() {
    // Under pressure only overdue reads are hedged, so more gets would wait for a stalled peer.
    const bool groups = options.turn_began && !under_pressure;
    load.set_turn(groups ? std::optional(options.turn_began()) : std::nullopt);
    return load;
  }
  [[nodiscard]] const PeerLoad& load_for_scan() {
    load.set_turn(std::nullopt);
    return load;
  }
  /// Answers a client with an error, and counts the failure.
  void refuse(ClientHandle client, const Error& error);
  /// Sets a timer that makes the operation identified by `tag` check its deadline. If the deadline
  /// is far away, the timer fires earlier, and the operation calls watch() again. Most operations
  /// finish long before their deadline, so long timers would only pile up in the timer wheel.
  void watch(Tag tag, Instant deadline, Instant now);
  /// Handles a read's timer for a hedge. Returns true if the read may ask one more owner. The first
  /// timer obeys the budget. A read that then waits several usual answer times is *overdue*: its
  /// owner may never answer, so it asks another one in any case.
  /// If `is_free`, the hedge needs no budget.
  [[nodiscard]] bool may_hedge(const TagParts& timer, Instant now, bool is_free = false);
  /// Returns the partition's current owners, so that a refused request can be sent again. `known`
  /// is the configuration that the request used. Returns nullopt if this node knows no later one
  /// yet.
  [[nodiscard]] std::optional<Later> later(PartitionId partition, ConfigurationNumber known,
                                           bool is_sloppy, bool is_put);
};

/// While this object exists, Coordinator::answered_waits() returns the waiting times of the request
/// that is being answered.
class Answering {
 public:
  Answering(Parts& parts, const Waits& waits) : parts_(parts) { parts_.answered_waits = &waits; }
  Answering(const Answering&) = delete;
  Answering& operator=(const Answering&) = delete;
  ~Answering() { parts_.answered_waits = nullptr; }

 private:
  Parts& parts_;
};

/// Empties a buffer for its next use. Frees its memory if it has grown large.
void recycle(Bytes& buffer);

[[nodiscard]] inline wire::Durability on_wire(Durability durability) {
  return durability == Durability::commit ? wire::Durability::commit : wire::Durability::interval;
}

/// The kind of operation that a tag belongs to. A tag is a number that identifies an awaited reply.
/// It consists, from the lowest bits up, of the kind, the purpose, the owner's index and the
/// operation's id.
enum class Kind : std::uint8_t { put = 0, get = 1, scan = 2, apply = 3 };
enum class Purpose : std::uint8_t { request, full, repair, deadline, hedge, overdue };

struct TagParts {
  std::uint64_t operation = 0;  ///< the operation's id in its Slab
  Kind kind = Kind::put;
  Purpose purpose = Purpose::request;
  std::uint8_t owner = 0;  ///< the node's index in the operation's Owners::nodes
};

[[nodiscard]] constexpr Tag make_tag(const TagParts& parts) {
  return Tag{parts.operation << 10 | std::uint64_t{parts.owner} << 5 |
             static_cast<std::uint64_t>(parts.purpose) << 2 |
             static_cast<std::uint64_t>(parts.kind)};
}

[[nodiscard]] constexpr TagParts split(Tag tag) {
  return {.operation = tag.value >> 10,
          .kind = static_cast<Kind>(tag.value & 3),
          .purpose = static_cast<Purpose>(tag.value >> 2 & 7),
          .owner = static_cast<std::uint8_t>(tag.value >> 5 & 31)};
}

/// The maximum number of nodes that one operation may ask. This is enough for N owners plus N
/// fallbacks, or for the old and the new owners during a change.
inline constexpr std::size_t places_most = 2 * limits::copies_most;
static_assert(places_most <= 32, "a tag has five bits for the place");

/// The nodes that an operation may ask, copied from a Placement. The owners come first, then the
/// fallbacks that may take their place, in the order of the preference list. A node's index here is
/// called its *place*. A strict request has no fallbacks.
struct Owners {
  std::array<NodeId, places_most> nodes;
  std::uint8_t count = 0;
  std::uint8_t total = 0;  ///< the number of owners and fallbacks together
  std::uint8_t self = 0;   ///< this node's index in `nodes`, or `total` if it is not there
  /// The number of copies (N); during a change, the number of old owners.
  std::uint8_t replicas = 0;
  /// The number of copies (N) after the current change of owners. It differs from `replicas` only
  /// in a resize.
  std::uint8_t new_replicas = 0;
  std::uint8_t readable = 0;  ///< the number of nodes that a read may ask
  transition::Groups groups;

  /// Returns the quorum of a read. Every fallback that answers counts towards it.
  [[nodiscard]] transition::PlaceQuorum of_read(std::uint32_t r, SiteQuorum sites) const {
    if (total == count) return transition::PlaceQuorum::of_read(groups, r, sites);
    return {{r, r}, groups.readers() | (all() & ~without_fallbacks()), 0};
  }

  /// Returns the places of the owners and the fallbacks.
  [[nodiscard]] transition::Places all() const { return (transition::Places{1} << total) - 1; }
  [[nodiscard]] transition::Places without_fallbacks() const {
    return (transition::Places{1} << count) - 1;
  }
  [[nodiscard]] bool is_resizing() const { return replicas != new_replicas; }
  /// Returns the number of owners that answer reads.
  [[nodiscard]] std::uint8_t readers() const {
    return groups.stage == Stage::cut_over ? new_replicas : replicas;
  }
  [[nodiscard]] bool is_fallback(std::size_t place) const { return place >= count; }
  /// Returns true if this node is a fallback. It then coordinates without a copy of its own,
  /// because no owner can be reached.
  [[nodiscard]] bool is_self_fallback() const { return self >= count && has_self(); }
  /// Returns true if this node is an owner or a fallback. It is neither if it has stopped owning
  /// the partition since the request began.
  [[nodiscard]] bool has_self() const { return self < total; }
  /// Returns the place of a node. The result is at least `total` if the node has none.
  [[nodiscard]] std::size_t place_of(NodeId node) const {
    return static_cast<std::size_t>(std::ranges::find(nodes, node) - nodes.begin());
  }
  /// Returns the places of the owners and fallbacks for which `matches` is true.
  [[nodiscard]] transition::Places places_where(const auto& matches) const {
    transition::Places out = 0;
    for (std::size_t place = 0; place < total; ++place) {
      if (matches(place)) out |= transition::Places{1} << place;
    }
    return out;
  }

  /// Records the time up to `now` as spent waiting for nodes[place].
  void waited_for(std::size_t place, Waits& waits, Instant now) const {
    waits.end(nodes[place], place == self, now);
  }
  /// Attributes the waiting time up to `now` to one node that has not answered: the local node if
  /// its answer is missing, otherwise the first node for which `is_awaited` is true.
  template <class IsAwaited>
  void waited_in_vain(const IsAwaited& is_awaited, Waits& waits, Instant now) const {
    if (has_self() && is_awaited(self)) return waited_for(self, waits, now);
    for (std::size_t place = 0; place < total; ++place) {
      if (is_awaited(place)) return waited_for(place, waits, now);
    }
  }
};

[[nodiscard]] Owners owners_of(const Placement& placement, NodeId self);

/// Returns the operation that an answer belongs to. Returns null if the operation has ended, or if
/// `from` is not the node that `tag` names.
template <class Operation>
[[nodiscard]] Operation* find_asker(Slab<Operation>& operations, const TagParts& tag, NodeId from) {
  Operation* operation = operations.find(tag.operation);
  if (operation == nullptr || tag.owner >= operation->owners.total) return nullptr;
  return operation->owners.nodes[tag.owner] == from ? operation : nullptr;
}

struct Later {
  Placement placement;
  Owners owners;
};

/// Counts the nodes in `places`, in words such as "1 of 3 owners and 1 fallback".
[[nodiscard]] std::string count_in_words(const Owners& owners, Places places);

using PlaceOrder = std::array<std::uint8_t, places_most>;

/// Returns the indexes of the nodes in the order in which a read asks them: this node, the other
/// owners, the fallbacks. Among the other owners, those most likely to answer come first, then
/// those in this node's site, then those with the lowest PeerLoad::read_cost(). Only the first
/// Owners::readable entries are set.
[[nodiscard]] PlaceOrder read_order(const Placement& placement, const Owners& owners,
                                    const PeerLoad& load);

}  // namespace coterie::coordinator
