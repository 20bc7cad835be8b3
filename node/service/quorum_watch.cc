#include "node/service/quorum_watch.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "node/common/copy_health.h"
#include "node/service/local_client_limits.h"
#include "node/service/range_removal.h"
#include "node/service/request.h"
#include "ring/transition/entries.h"

namespace coterie::service {
namespace {

/// If the disks of all nodes stall together, it would not help clients to leave.
bool do_others_serve_better(const RingView& view, NodeId self) {
  return std::ranges::any_of(view.epoch->members(), [&](const Member& member) {
    const PeerView* peer = view.peer(member.id);
    return member.id != self && !member.is_witness && peer != nullptr &&
           peer->liveness == wire::Liveness::alive && !has_bad_disk(peer->meta);
  });
}

}  // namespace

bool QuorumMap::is_lost(NodeId node) const {
  return std::ranges::binary_search(lost_, node);
}

/// A lost owner that still runs may answer another owner, which then coordinates the request.
bool QuorumMap::may_answer(NodeId owner, PartitionId partition) const {
  if (!is_lost(owner)) return true;
  if (view_.peer(owner)->liveness != wire::Liveness::alive) return false;
  return std::ranges::any_of(view_.epoch->readers(partition), [&](NodeId other) {
    const PeerView* peer = view_.peer(other);
    return other != self_ && peer != nullptr && !is_lost(other) &&
           std::ranges::count(peer->meta.unreached, owner, &Unreached::node) == 0;
  });
}

bool QuorumMap::has_site_quorum(SiteQuorum sites, PartitionId partition) const {
  const Epoch& epoch = *view_.epoch;
  const Member* self = epoch.member(self_);
  bool has_asked = false;
  for (const Site& site : epoch.sites()) {
    if (sites == SiteQuorum::local && (self == nullptr || site.name != self->site)) continue;
    unsigned owners = 0;
    unsigned answering = 0;
    for (const NodeId owner : epoch.readers(partition)) {
      if (epoch.member(owner)->site != site.name) continue;
      ++owners;
      if (may_answer(owner, partition)) ++answering;
    }
    if (owners > 0 && 2 * answering <= owners) return false;
    has_asked = has_asked || owners > 0;
  }
  return has_asked || has_quorum({.kind = BucketKind::linearizable}, partition, Use::read);
}

bool QuorumMap::has_quorum(const Bucket& bucket, PartitionId partition, Use use) const {
  const Epoch& epoch = *view_.epoch;
  const auto owners = epoch.readers(partition);
  auto answering =
      std::ranges::count_if(owners, [&](NodeId owner) { return may_answer(owner, partition); });
  if (answering == std::ssize(owners)) return true;
  if (bucket.is_linearizable()) return 2 * answering > std::ssize(owners);
  if (bucket.has_site_quorums()) {
    return has_site_quorum(use == Use::read ? bucket.r_sites : bucket.w_sites, partition);
  }
  if (bucket.sloppy) {
    answering += std::ranges::count_if(epoch.members(), [&](const Member& member) {
      return !member.is_witness && !is_lost(member.id) &&
             std::ranges::count(owners, member.id) == 0;
    });
  }
  const auto needed = use == Use::read ? &Bucket::r : &Bucket::w;
  return answering >= bucket.*needed || answering >= transition::among_new(epoch, bucket).*needed;
}

bool QuorumMap::may_be_removed() const {
  const Epoch& epoch = *view_.epoch;
  const auto may_run_apart = [this](NodeId node) {
    return is_lost(node) && view_.peer(node)->liveness != wire::Liveness::left;
  };
  const auto holders = std::ranges::count_if(epoch.members(), [&](const Member& member) {
    return !member.is_witness && may_run_apart(member.id);
  });
  return holders >= std::ptrdiff_t{epoch.replicas()} &&
         2 * std::ranges::count_if(epoch.voters(), may_run_apart) > std::ssize(epoch.voters());
}

bool QuorumMap::serves(const Bucket& bucket) const {
  if (lost_.empty()) return true;
  const Epoch& epoch = *view_.epoch;
  int surplus = 0;  // of reached members over lost ones
  for (const Member& member : epoch.members()) {
    if (!member.is_witness) surplus += is_lost(member.id) ? -1 : 1;
  }
  std::uint32_t lacking = surplus >= 0 ? 1 : epoch.partitions() / 2;
  for (PartitionId at{0}; at.value < epoch.partitions() && lacking > 0; ++at.value) {
    if (has_quorum(bucket, at, Use::read) && has_quorum(bucket, at, Use::write)) --lacking;
  }
  return lacking == 0;
}

void QuorumWatch::set_view(std::shared_ptr<const RingView> view) {
  view_ = std::move(view);
  fresh_until_ = Instant::min();
  served_.clear();
  has_bad_disk_ = has_bad_disk(*view_, self_) && do_others_serve_better(*view_, self_);
  if (has_met_quorum_) return;
  std::vector<NodeId> absent;
  for (const PeerView& peer : view_->peers) {
    if (peer.liveness != wire::Liveness::alive) absent.push_back(peer.node);
  }
  has_met_quorum_ = serves(Audience::everybody, absent);
}

const std::vector<NodeId>& QuorumWatch::lost(Instant now) const {
  if (now < fresh_until_) return lost_;
  fresh_until_ = now + limits::quorum_look;
  auto lost = links_.lost_nodes();
  std::erase(lost, self_);
  if (lost != lost_) served_.clear();
  return lost_ = std::move(lost);
}

Standing QuorumWatch::standing(Audience audience) const {
  const auto& nodes = lost(clock_.now());
  const auto [served, is_new] = served_.try_emplace(audience);
  if (is_new) served->second = serves(audience, nodes);
  if (!served->second) return Standing::cut_off;
  if (has_bad_disk_) return Standing::bad_disk;
  if (!has_met_quorum_) return Standing::starting;
  return is_stopping_ ? Standing::stopping : Standing::serving;
}

Result<void> QuorumWatch::check_read(const Bucket& bucket) const {
  const std::uint32_t copies = view_->epoch->replicas();
  if (2 * bucket.r > copies || bucket.r + bucket.w <= copies) return {};
  if (bucket.sloppy || bucket.is_linearizable() || bucket.has_site_quorums()) return {};
  if (lost(clock_.now()).empty() || !map().may_be_removed()) return {};
  return fail(ErrorCode::unavailable,
              std::string(no_quorum_words) +
                  " other nodes to know that it is still a member, so its copy may be old; use "
                  "another node, or state R in the request to read that copy anyway");
}

/// Majorities are always enough, because a bucket that needs more fails at other nodes too.
bool QuorumWatch::serves(Audience audience, const std::vector<NodeId>& lost) const {
  const QuorumMap map(*view_, self_, lost);
  if (map.serves({.kind = BucketKind::linearizable})) return true;
  return std::ranges::any_of(view_->epoch->buckets(), [&](const Bucket& bucket) {
    const bool matters =
        audience == Audience::everybody || (audience == Audience::redis && bucket.database_number);
    return matters && (bucket.sloppy || bucket.is_local()) && map.serves(bucket);
  });
}

bool QuorumWatch::lacks_quorum(const AnyRequest& request) const {
  const Epoch& epoch = *view_->epoch;
  const auto lacks = [&]<class Request>(const Request& typed) {
    constexpr bool is_scan = std::is_same_v<Request, wire::Scan>;
    constexpr bool is_put = std::is_same_v<Request, wire::Put>;
    wire::Quorum asked;
    if constexpr (requires { typed.r; }) asked = typed.r;
    if constexpr (is_put) asked = typed.w;
    const wire::Key key = key_of(typed);
    const Bucket* bucket = epoch.bucket(key.bucket);
    if (bucket == nullptr) return false;
    bool needs_w = is_put && asked == wire::Quorum();
    if constexpr (is_scan) needs_w = typed.w == removal_write_quorum({}, *bucket);
    const bool needs_r = !is_put && asked == wire::Quorum();
    if (!needs_w && !needs_r) return false;
    PartitionId partition = epoch.partition(epoch.token(*bucket, key.partition_key));
    if constexpr (is_scan) partition = key.partition_key.empty() ? typed.partition : partition;
    return partition.value < epoch.partitions() &&
           ((needs_r && !map().has_quorum(*bucket, partition, QuorumMap::Use::read)) ||
            (needs_w && !map().has_quorum(*bucket, partition, QuorumMap::Use::write)));
  };
  return std::visit(lacks, request);
}

}  // namespace coterie::service
