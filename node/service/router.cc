#include "node/service/router.h"

#include <algorithm>
#include <cstdint>
#include <variant>

#include "base/check.h"
#include "base/wire/error_texts.h"
#include "node/registers/transactions/rpcs.h"

namespace coterie::service {
namespace {

bool is_known_member(const RingView& view, const PeerView& peer) {
  return peer.meta.shards != 0 && view.epoch->member(peer.node) != nullptr;
}

}  // namespace

Result<Router::Place> Router::find(const wire::Key& key, wire::Sloppy sloppy, Counted counted,
                                   BucketKind kind) const {
  const auto& epoch = *view_->epoch;
  const auto* bucket = epoch.bucket(key.bucket);
  if (bucket == nullptr) {
    return fail(ErrorCode::unknown_bucket,
                "the bucket does not exist; `cluster-admin bucket list` lists the buckets");
  }
  if (sloppy == wire::Sloppy::yes && !bucket->sloppy) {
    return fail(ErrorCode::invalid_argument,
                "the bucket is strict, so only owners may serve its requests");
  }
  if (bucket->kind != kind) {
    if (bucket->is_linearizable()) {
      return fail(ErrorCode::invalid_argument,
                  "the bucket is linearizable: change and read it with `apply`");
    }
    return std::unexpected(
        wire::error_with(ErrorReason::needs_linearizable,
                         "; conditions, bounds, transactions and locks need a linearizable one"));
  }
  if (counted.of_bucket == Counted().of_bucket && counted.asked == wire::Quorum()) {
    if (auto fine = parts_.quorums.check_read(*bucket); !fine) return std::unexpected(fine.error());
  }
  const Token token = epoch.token(*bucket, key.partition_key);
  const std::uint8_t asked = counted.asked.count;
  const bool counts_sites = asked == wire::Quorum::local || asked == wire::Quorum::each;
  const bool is_local =
      asked == wire::Quorum::bucket_default
          ? transition::quorums_of(*bucket).*counted.of_bucket == SiteQuorum::local
          : asked == wire::Quorum::local && !bucket->is_linearizable();
  return Place{.bucket = bucket,
               .token = token,
               .asked = {.partition = epoch.partition(token),
                         .is_sloppy = bucket->sloppy && sloppy != wire::Sloppy::no && !counts_sites,
                         .is_local = is_local && !counted.is_for_feed}};
}

Result<Router::Place> Router::find(const wire::Put& put, bool is_from_port) const {
  const bool has_precheck = put.precheck != wire::Precheck::none;
  auto place = find(put.key, has_precheck ? wire::Sloppy::no : put.sloppy,
                    {put.w, &transition::Quorums::w_sites});
  if (place) place->asked.is_put = true;
  if (!place || !has_precheck) return place;
  if (!do_members_know(wire::conditions_feature)) {
    return fail(ErrorCode::refused, upgrade_advice(wire::conditions_feature, "prechecks"));
  }
  auto read = find(put.key, wire::Sloppy::no, {.asked = put.r});
  if (!read) return read;
  place->asked.is_local |= read->asked.is_local;
  // A client of the native port chooses the owner itself.
  place->wants_first_owner = is_from_port && !place->asked.is_local;
  return place;
}

template <class Request>
Result<void> Router::prepare_forward(Place& place, Request& request) {
  if (request.forwarded) {
    return fail(ErrorCode::not_owner,
                "this node does not own the key; fetch the ring again and ask an owner");
  }
  const PartitionId partition = place.asked.partition;
  if (has_floors(request) &&
      parts_.placements.has_owner_without(wire::sessions_feature, partition)) {
    return fail(ErrorCode::unsupported_version,
                "an owner of the key runs an older release, which knows neither sessions nor gets "
                "with a context; upgrade all nodes");
  }
  // A local request stays in this node's site.
  if (!place.asked.is_local || parts_.placements.has_reader_in_own_site(partition)) return {};
  bool is_retry = false;
  if constexpr (std::is_same_v<Request, wire::Put>)
    is_retry = parts_.forwards.has_passed_on(request.id);
  if (!is_retry && !view_->epoch->at(partition).reading_sites().empty()) {
    return fail(
        ErrorCode::unavailable,
        "a local quorum is not possible at this node, because its site holds no copies now");
  }
  // The ring is getting its first sites. An owner in another site would count its own site.
  place.asked.is_local = false;
  if constexpr (requires { request.w; }) request.w = {wire::Quorum::each};
  if constexpr (requires { request.r; }) request.r = {wire::Quorum::each};
  return {};
}
template Result<void> Router::prepare_forward(Place&, wire::Get&);
template Result<void> Router::prepare_forward(Place&, wire::Put&);
template Result<void> Router::prepare_forward(Place&, wire::Scan&);
template Result<void> Router::prepare_forward(Place&, wire::Apply&);

void Router::set_view(std::shared_ptr<const RingView> view) {
  view_ = std::move(view);
  features_of_members_ = wire::own_features;
  for (const PeerView& peer : view_->peers) {
    if (is_known_member(*view_, peer)) features_of_members_ &= peer.meta.features;
  }
}

std::string Router::upgrade_advice(std::uint64_t feature, std::string_view requests) const {
  const auto old = std::ranges::find_if(view_->peers, [&](const PeerView& peer) {
    return is_known_member(*view_, peer) && (peer.meta.features & feature) == 0;
  });
  check(old != view_->peers.end(), "a member lacks the feature");
  return std::string(requests) + " need a newer version on all nodes; the node " +
         short_name(old->node) + " still runs " + old->meta.build;
}

bool Router::stays_here(const Bucket& bucket, BytesView partition_key) const {
  const PartitionId partition = partition_of(bucket, partition_key);
  return view_->epoch->change(partition) == nullptr && parts_.placements.owns(partition, false) &&
         !parts_.placements.has_full_disk(partition);
}

bool Router::do_others_take(const Place& place, const wire::Put& put) {
  // Only this node can judge a repeated put without a name.
  if (put.forwarded || (put.age_ms != 0 && put.lane == 0)) return false;
  const std::size_t copies = view_->epoch->readers(place.asked.partition).size();
  const bool is_default = put.w.count == wire::Quorum::bucket_default;
  // The owner that gets the put counts fallbacks and sites.
  std::size_t needed = 1;
  if (is_default && place.bucket->w_sites == SiteQuorum::none) needed = place.bucket->w;
  if (!is_default && put.w.is_number()) needed = put.w.count;
  if (put.w.count == wire::Quorum::quorum) needed = copies / 2 + 1;
  if (put.w.count == wire::Quorum::all) needed = copies;
  return parts_.placements.other_writers(place.asked) >= (place.asked.is_sloppy ? 1 : needed);
}

bool Router::may_leave_owner(const AnyRequest& request, PartitionId partition) {
  Placements& placements = parts_.placements;
  if (!placements.has_ready_owner(partition)) return false;
  if (std::holds_alternative<wire::Put>(request))
    return !placements.has_owner_without(wire::write_windows_feature, partition);
  // The client would not know of the second try of a change, and would say goodbye while the first
  // one may still run. Only a pin makes that harmless.
  const auto* apply = std::get_if<wire::Apply>(&request);
  return apply == nullptr || !is_write(*apply) ||
         !parts_.coordinator.describe(*apply).callers_say_goodbye ||
         !placements.has_owner_without(wire::pins_feature, partition);
}

Result<wire::Apply> Router::without_rivalry(wire::Apply apply, const NodeId* sender) const {
  const bool may_disturb = sender == nullptr ? apply.forwarded : parts_.links.is_slow(*sender);
  const Bucket* bucket = may_disturb ? view_->epoch->bucket(apply.key.bucket) : nullptr;
  if (bucket == nullptr) return apply;
  if (sender == nullptr) {
    // The client has given up on the first owner. Over long links, that says little about
    // that owner, and a second coordinator would take its locks.
    const PartitionId partition = partition_of(*bucket, apply.key.partition_key);
    const auto first = parts_.links.shard_of(parts_.placements.first_choice(partition), partition);
    apply.forwarded = !first || !parts_.links.is_long(*first);
    return apply;
  }
  if (parts_.coordinator.describe(apply).form != registers::Function::Form::lock) return apply;
  // Such a lock belongs to a transaction that has moved. It would block its key until it is
  // settled.
  const auto lock = registers::read_lock(apply.arguments);
  if (lock && parts_.placements.first_choice(partition_of(*bucket, lock->home)) != *sender) {
    return std::unexpected(Error{.code = ErrorCode::unavailable,
                                 .message = "a quicker owner coordinates this transaction now",
                                 .retry_after_ms = 100});
  }
  return apply;
}

bool Router::is_in_reach(BucketId bucket, BytesView partition_key) const {
  const Bucket* known = view_->epoch->bucket(bucket);
  return known == nullptr || parts_.placements.has_majority(partition_of(*known, partition_key));
}

}  // namespace coterie::service
