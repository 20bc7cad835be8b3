#pragma once

#include <cstdint>
#include <string>

#include "node/coordinator/common/parts.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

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

 private:
  void need(transition::Needed needed, transition::Quorums of, const Owners& among);
};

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
    return quorum.worth_asking(quorum.is_reached(hoped_for) ? answered : hoped_for);
  }
  /// Returns how many of the nodes in `answered` are fallbacks. Returns 0 if the owners in
  /// `answered` are enough for R.
  [[nodiscard]] std::uint16_t stand_ins(transition::Places answered) const;
  /// Builds the error message for a read that cannot reach its quorum. It states how many nodes can
  /// still answer, how many are needed, and the last error.
  [[nodiscard]] std::string too_few(transition::Places hoped_for, const AskedRead& asked,
                                    const std::string& last_error) const;
};

}  // namespace coterie::coordinator
