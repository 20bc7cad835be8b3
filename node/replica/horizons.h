#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/session/limits.h"
#include "node/replica/partition_copy.h"

namespace coterie::replica {

/// Knows what the comparisons of anti-entropy have proved about one shard's copies
/// (docs/internals/sessions.md, Horizons). A finished comparison leaves each of two copies with all
/// that the other had at its start. After one with each other owner, two facts hold:
///
/// - The copy has all that any owner had at its *horizon*.
/// - A record that has not changed since the first of these comparisons is *everywhere*: all owners
///   have it.
class Horizons {
 public:
  explicit Horizons(std::size_t slots = limits::horizon_change_slots) : slots_(slots) {}

  /// Call this for each request of a session. is_wanted() is then true for a while.
  void want(Instant now);
  [[nodiscard]] bool is_wanted(Instant now) const { return now < wanted_until_; }
  /// The handler is called when is_wanted() becomes true.
  void set_demand_handler(std::function<void()> handler) { on_demand_ = std::move(handler); }

  /// Call this for each change of a record. `key` is the stored key.
  void note_write(BytesView key) {
    if (!changed_in_.empty()) changed_in_[slot_of(key)] = round_;
  }
  /// Call this when a purge has erased or trimmed records of the copy.
  void note_purge(const PartitionCopy& copy, WallTime now) { known(copy).purged_at = now; }
  void forget(PartitionId partition) {
    if (partition.value < copies_.size()) copies_[partition.value].reset();
  }

  /// Call this before a comparison of these copies begins. Returns its number.
  [[nodiscard]] std::uint32_t begin_round(std::span<const PartitionCopy* const> copies);
  struct Round {
    std::uint32_t number = 0;
    /// The earlier of the two owners' times when it began; 0 if one has no agreed time.
    std::uint64_t time_ms = 0;
  };
  /// Call this when a comparison has made the copy equal to that of `other`, unless the partition
  /// is changing owners. `others` are all its other owners.
  void note_equal(const PartitionCopy& copy, NodeId other, const Round& round,
                  std::span<const NodeId> others);

  struct Facts {
    std::uint64_t horizon_ms = 0;  ///< 0 if nothing is proved
    bool is_everywhere = false;    ///< true if all records with the key's token are everywhere
    WallTime purged_at = WallTime::max();  ///< the time of the last purge, if that is known
  };
  /// `key` may be empty.
  [[nodiscard]] Facts facts(const PartitionCopy& copy, BytesView key) const;
  /// Returns the lowest horizon of all copies, as of the start of the last comparison.
  [[nodiscard]] std::uint64_t lowest_ms() const { return lowest_ms_; }

 private:
  struct Known {
    // A copy gets a new actor whenever it may have lost data.
    ActorId actor;
    ConfigurationNumber configuration;
    std::uint32_t first_round = 0;  // earlier rounds had another actor or configuration
    std::map<NodeId, Round> rounds = {};
    Round proved = {};
    WallTime purged_at = WallTime::max();
  };

  [[nodiscard]] std::size_t slot_of(BytesView key) const;
  [[nodiscard]] Known& known(const PartitionCopy& copy);

  std::size_t slots_;
  std::vector<std::optional<Known>> copies_;  // by partition
  // For each slot of tokens, the last round that began before its last change. Empty until the
  // first session comes.
  std::vector<std::uint32_t> changed_in_;
  std::uint32_t round_ = 0;
  std::uint64_t lowest_ms_ = 0;
  Instant wanted_until_ = Instant::min();
  std::function<void()> on_demand_;
};

}  // namespace coterie::replica
