#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/common/place_states.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

inline constexpr const char* too_many_reads = "too many reads are in progress";

/// What a client asked for with a get or a scan.
struct AskedRead {
  ClientHandle client;
  Instant deadline;
  Waits waits;
  BucketId bucket;
  PartitionId partition;
  wire::Quorum asked_r;
  std::uint8_t r = 0;  ///< how many owners must answer; computed from `asked_r`
  SiteQuorum r_sites = SiteQuorum::none;
  Resolver resolver = Resolver::siblings;
  Durability durability = Durability::commit;
  bool is_sloppy = false;
  bool is_weak = false;
  bool is_for_feed = false;  ///< such a read asks at least W owners; set it before set_r()

  /// Computes at the start of a read how many owners must answer, from the quorum that the client
  /// asked for. Marks the read as weak if that is fewer than the bucket's R.
  void set_r(wire::Quorum asked, const Bucket& of, const Owners& among);
  /// Sets `r` for a read that continues under a newer configuration. The bucket's R and the number
  /// of copies may have changed, so the old `r` could miss writes. Unless the read was weak from
  /// the start, it gets at least the bucket's new R.
  void renew_r(const Outbox& outbox, const Owners& among);
  /// Makes the read ask at least these owners.
  void widen(transition::Needed needed, const Owners& among);
  /// Sends the client the error of a read that has begun.
  void fail(Parts& parts, ErrorCode code, std::string_view why) const;

 private:
  void need(transition::Needed needed, transition::Quorums of, const Owners& among);
};

/// The state of the repair of one owner, which lacks the merged record.
enum class Repair : std::uint8_t { none, sent, done, failed };

/// The nodes that a get or a scan may ask under one configuration of its partition, and how many of
/// them must answer.
struct ReadPlan {
  ConfigurationNumber configuration;
  Owners owners;
  PlaceOrder order{};
  transition::PlaceQuorum quorum;

  void plan(const Placement& placement, const Owners& among, const AskedRead& asked,
            const PeerLoad& load);
  /// Returns the nodes that are worth asking next. `hoped_for` has those that were asked and have
  /// not failed. If they are enough, the read wants to hedge against those that are not `answered`.
  [[nodiscard]] transition::Places worth_asking(transition::Places answered,
                                                transition::Places hoped_for) const {
    if (!quorum.counts_sites()) return ~transition::Places{0};
    return quorum.worth_asking(quorum.is_reached(hoped_for) ? answered : hoped_for);
  }
  /// Returns the node of `places` that comes first in `order`, if there is one.
  [[nodiscard]] std::optional<std::uint8_t> first_among(transition::Places places) const {
    for (std::size_t i = 0; i < owners.readable; ++i) {
      if ((places & only(order[i])) != 0) return order[i];
    }
    return std::nullopt;
  }
  /// Returns how many of the nodes in `answered` are fallbacks. Returns 0 if the owners in
  /// `answered` are enough for R.
  [[nodiscard]] std::uint16_t stand_ins(transition::Places answered) const;
  /// Builds the error message for a read that cannot reach its quorum. It states how many nodes can
  /// still answer, how many are needed, and the last error.
  [[nodiscard]] std::string too_few(transition::Places hoped_for, const AskedRead& asked,
                                    const std::string& last_error) const;

  struct Mending {
    BytesView key;
    BytesView record;
    Generation generation;  ///< the lowest under which the record's parts were read
    bool may_replace_damaged = false;
  };
  /// Stores a merged record at the owner that `tag` names, which may be this node.
  [[nodiscard]] Repair mend(Parts& parts, const AskedRead& asked, const Mending& mending,
                            const TagParts& tag) const;
};

/// One attempt of a get or a scan. It tracks what the attempt adds to the load of the shard.
struct ReadAttempt : ReadPlan {
  /// The nodes that have an unanswered request of this read, as PeerLoad counts them.
  transition::Places counted = 0;
  std::size_t held_bytes = 0;  ///< the read's part of Parts::held_bytes
  bool is_stale = false;  ///< an owner has refused the read, because it knows a later configuration
  std::string last_error;

  void reset() {
    counted = 0;
    held_bytes = 0;
    is_stale = false;
    last_error.clear();
  }
  [[nodiscard]] bool is_counted(std::size_t owner) const { return (counted & only(owner)) != 0; }
  void count(Parts& parts, std::size_t owner) {
    if (!is_counted(owner)) parts.load.sent(owners.nodes[owner]);
    counted |= only(owner);
  }
  void uncount(Parts& parts, std::size_t owner) {
    if (is_counted(owner)) parts.load.settled(owners.nodes[owner]);
    counted &= ~only(owner);
  }
  /// Sets the number of bytes that the read holds in records.
  void hold(Parts& parts, std::size_t bytes) {
    parts.held_bytes += bytes - held_bytes;
    held_bytes = bytes;
  }
  /// Call this when the attempt ends.
  void release(Parts& parts) {
    for (const std::uint8_t owner : EachPlace(counted)) uncount(parts, owner);
    parts.held_bytes -= held_bytes;
  }
};

}  // namespace coterie::coordinator
