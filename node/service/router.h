#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/error.h"
#include "base/ids.h"
#include "base/wire/feature_bits.h"
#include "node/common/ring_view.h"
#include "node/coordinator/coordinator.h"
#include "node/service/forwards.h"
#include "node/service/placements.h"
#include "node/service/quorum_watch.h"
#include "node/service/request.h"
#include "ring/transition/resize.h"

namespace coterie::service {

/// Decides where a client's request is executed: on this node, or on another one. It sends nothing
/// itself. Used by one thread.
class Router {
 public:
  struct Parts {
    PeerLinks& links;
    Placements& placements;
    Forwards& forwards;
    const QuorumWatch& quorums;
    const coordinator::Coordinator& coordinator;
  };
  /// The bucket, token and partition of a request.
  struct Place {
    const Bucket* bucket = nullptr;
    Token token;
    Placements::Asked asked;
    /// True for a put that goes to the first live owner, so that it meets its rivals there.
    bool wants_first_owner = false;
  };
  /// The R or W of a request, and the bucket's setting that applies if the request has none.
  struct Counted {
    wire::Quorum asked;
    SiteQuorum transition::Quorums::*of_bucket = &transition::Quorums::r_sites;
    bool is_for_feed = false;  // such a read counts all sites
  };

  explicit Router(const Parts& parts) : parts_(parts) {}
  void set_view(std::shared_ptr<const RingView> view);

  /// Fails if the bucket is unknown, is not of this `kind`, or does not allow the request.
  [[nodiscard]] Result<Place> find(const wire::Key& key, wire::Sloppy sloppy, Counted counted,
                                   BucketKind kind = BucketKind::eventual) const;
  /// Also fails for a precheck that a member would ignore.
  [[nodiscard]] Result<Place> find(const wire::Put& put, bool is_from_port) const;
  /// Returns true if this node executes the request.
  template <class Request>
  [[nodiscard, gnu::always_inline]] bool is_for_this_node(const Place& place,
                                                          const Request& request,
                                                          Followers followers) {
    // If this node has forwarded this put before, it must not execute the retry itself, even if it
    // has become an owner since. Only the node that got the first attempt can detect the duplicate.
    if constexpr (std::is_same_v<Request, wire::Put>) {
      if (!request.forwarded && parts_.forwards.has_passed_on(request.id)) return false;
    }
    const PartitionId partition = place.asked.partition;
    const bool is_owner = (std::is_same_v<Request, wire::Apply> && followers == Followers::none) ||
                                  (std::is_same_v<Request, wire::Put> && place.wants_first_owner)
                              ? parts_.placements.coordinates(partition, request.forwarded)
                              : parts_.placements.owns(partition, request.forwarded);
    return is_owner || followers == Followers::any_node ||
           (place.asked.is_sloppy && parts_.placements.stands_in(partition));
  }
  /// Refuses a request that must not go to another node. Otherwise, adapts `place` and `request`
  /// for the way there.
  template <class Request>
  [[nodiscard]] Result<void> prepare_forward(Place& place, Request& request);
  /// Returns false while a member runs a release without this feature. A member that this node has
  /// not heard of gets no requests, so it does not count.
  [[nodiscard]] bool do_members_know(std::uint64_t feature) const {
    return (features_of_members_ & feature) != 0;
  }
  [[nodiscard]] bool are_names_known() const { return do_members_know(wire::write_names_feature); }
  /// Names a member that lacks the feature. `requests` describes what needs it, in the plural.
  [[nodiscard]] std::string upgrade_advice(std::uint64_t feature, std::string_view requests) const;
  /// Returns true if every attempt of a put in this bucket is likely to run on this node.
  [[nodiscard]] bool stays_here(const Bucket& bucket, BytesView partition_key) const;
  /// Returns true if this owner, whose disk is full, should forward the put. Otherwise it refuses
  /// the put itself, so that the client learns that nothing was executed.
  [[nodiscard]] bool do_others_take(const Place& place, const wire::Put& put);
  /// Returns true if a request may leave a silent owner, and another owner is likely to answer.
  [[nodiscard]] bool may_leave_owner(const AnyRequest& request, PartitionId partition);

  /// Keeps a call from the network from disturbing the preferred coordinator. Returns the call to
  /// serve. `sender` is the node that has sent it, or null for a client.
  [[nodiscard]] Result<wire::Apply> without_rivalry(wire::Apply apply, const NodeId* sender) const;
  /// Returns false if too few owners of the register are likely to answer.
  [[nodiscard]] bool is_in_reach(BucketId bucket, BytesView partition_key) const;

 private:
  [[nodiscard]] PartitionId partition_of(const Bucket& bucket, BytesView partition_key) const {
    return view_->epoch->partition(view_->epoch->token(bucket, partition_key));
  }

  Parts parts_;
  std::shared_ptr<const RingView> view_;
  std::uint64_t features_of_members_ = 0;
};

}  // namespace coterie::service
