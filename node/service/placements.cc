#include "node/service/placements.h"

#include <algorithm>
#include <cstdint>

#include "base/limits.h"
#include "node/common/copy_health.h"

namespace coterie::service {

void Placements::set_view(std::shared_ptr<const RingView> view) {
  if (view_ == nullptr || view_->epoch != view->epoch) lists_.clear();
  view_ = std::move(view);
  if (const Member* member = view_->epoch->member(self_)) site_ = member->site;
  broken_ends_.clear();
  for (const BrokenLink& link : view_->broken_links()) {
    broken_ends_.insert(broken_ends_.end(), {link.from->node, link.to->node});
  }
  std::ranges::sort(broken_ends_);
}

bool Placements::owns(PartitionId partition, bool was_forwarded) const {
  // An owner with a bad disk passes requests on, if another owner can serve them.
  if (!was_forwarded && links_.is_slow(self_) &&
      copy_health(*view_, self_, partition).has_bad_disk()) {
    const auto can_serve = [&](NodeId node) {
      return copy_health(*view_, node, partition).can_write;
    };
    if (std::ranges::any_of(view_->epoch->readers(partition), can_serve)) return false;
  }
  return std::ranges::count(view_->epoch->readers(partition), self_) != 0 ||
         (was_forwarded && view_->epoch->owns(self_, partition));
}

bool Placements::coordinates(PartitionId partition, bool was_forwarded) {
  return was_forwarded ? owns(partition, true) : first_choice(partition) == self_;
}

NodeId Placements::first_choice(PartitionId partition) {
  NodeId best;
  Handicap least{true, PTRDIFF_MAX, true};
  for (const NodeId node : view_->epoch->readers(partition)) {
    const Handicap handicap = handicap_of(node, partition);
    if (handicap == Handicap()) return node;
    if (handicap >= least) continue;
    best = node;
    least = handicap;
  }
  return best;
}

Placements::Handicap Placements::handicap_of(NodeId node, PartitionId partition) {
  if (!is_ready(node, partition)) return {true, 0, false};
  return {false, broken_links_of(node), links_.is_slow(node)};
}

bool Placements::has_majority(PartitionId partition) {
  const auto owners = view_->epoch->readers(partition);
  auto lacking = std::ssize(owners) / 2 + 1 - std::ranges::count(owners, self_);
  for (const NodeId node : owners) {
    if (lacking > 0 && node != self_ && links_.is_alive(node) && is_ready(node, partition)) {
      --lacking;
    }
  }
  return lacking == 0;
}

bool Placements::has_reader_in_own_site(PartitionId partition) const {
  return !std::ranges::all_of(view_->epoch->readers(partition),
                              [this](NodeId node) { return is_elsewhere(node); });
}

bool Placements::is_elsewhere(NodeId node) const {
  return view_->epoch->member(node)->site != site_;
}

bool Placements::has_ready_owner(PartitionId partition) {
  return std::ranges::any_of(view_->epoch->readers(partition),
                             [&](NodeId node) { return is_ready(node, partition); });
}

bool Placements::has_full_disk(PartitionId partition) const {
  return links_.is_slow(self_) &&
         copy_health(*view_, self_, partition).trouble == CopyTrouble::full;
}

std::size_t Placements::other_writers(const Asked& asked) {
  const auto writes = [&](NodeId node) {
    return node != self_ && !(asked.is_local && is_elsewhere(node)) &&
           is_ready(node, asked.partition) && copy_health(*view_, node, asked.partition).can_write;
  };
  return static_cast<std::size_t>(
      std::ranges::count_if(view_->epoch->readers(asked.partition), writes));
}

bool Placements::has_owner_without(std::uint64_t feature, PartitionId partition) const {
  return std::ranges::any_of(view_->epoch->readers(partition), [&](NodeId node) {
    const PeerView* peer = view_->peer(node);
    return node != self_ && peer != nullptr && peer->meta.shards != 0 &&
           (peer->meta.features & feature) == 0;
  });
}

bool Placements::is_ready(NodeId node, PartitionId partition) {
  // On slow links, gossip suspects healthy nodes again and again. If coordinators changed each
  // time, they would outbid each other. So only the link decides.
  return node == self_ || reach_of(node, partition) <= coordinator::Reach::doubtful;
}

std::ptrdiff_t Placements::broken_links_of(NodeId node) const {
  return std::ranges::ssize(std::ranges::equal_range(broken_ends_, node));
}

bool Placements::stands_in(PartitionId partition) {
  const auto owners = view_->epoch->holders(partition);
  const bool is_alone = std::ranges::all_of(
      owners, [&](NodeId node) { return reach_of(node, partition) == coordinator::Reach::none; });
  if (!is_alone) return false;
  find_fallbacks(partition, true);
  const auto at = std::ranges::find(fallbacks_, self_);
  return at != fallbacks_.end() && at - fallbacks_.begin() < std::ssize(owners);
}

coordinator::Placement Placements::of(const Asked& asked) {
  const auto& epoch = *view_->epoch;
  owners_.clear();
  const auto add = [&](NodeId node) {
    owners_.push_back(
        {.node = node,
         .reach = node == self_ ? coordinator::Reach::good : reach_of(node, asked.partition),
         .is_slow = links_.is_slow(node)});
  };
  for (const auto node : epoch.owners(asked.partition)) add(node);
  coordinator::Placement out{.partition = asked.partition,
                             .configuration = epoch.configuration(asked.partition),
                             .is_sloppy = asked.is_sloppy};
  if (epoch.stage(asked.partition) != Stage::stable || !epoch.sites().empty()) {
    const auto change = epoch.at(asked.partition);
    out.groups = transition::groups_of(change, site_);
    for (const auto node : change.new_owners) {
      if (!epoch.owns(node, asked.partition)) add(node);
    }
  }
  out.owners = owners_;
  if (!asked.is_sloppy) return out;
  find_fallbacks(asked.partition, !asked.is_put);
  out.fallbacks = fallbacks_;
  out.are_hints_full = are_hints_full_;
  return out;
}

std::vector<PeerLinks::Target> Placements::others(const Asked& asked, bool prefers_own_site) {
  std::vector<PeerLinks::Target> near;
  std::vector<PeerLinks::Target> far;
  const auto readers = view_->epoch->readers(asked.partition);
  near.reserve(readers.size());
  for (const auto node : readers) {
    const auto target = links_.shard_of(node, asked.partition);
    if (!target || (asked.is_local && is_elsewhere(node))) continue;
    if (asked.is_put && node == self_) continue;
    // A put may not be able to leave a silent owner, so a suspicion counts for it.
    const bool is_risky = asked.is_put && !links_.is_alive(node) &&
                          (links_.slow_nodes().empty() || view_->slow_nodes().empty());
    (is_ready(node, asked.partition) && !is_risky ? near : far).push_back(*target);
  }
  if (!links_.slow_nodes().empty()) {
    std::ranges::stable_sort(near, {}, [this](const auto& to) { return links_.is_slow(to.node); });
  }
  if (!broken_ends_.empty()) {
    std::ranges::stable_sort(near, {}, [this](const auto& to) { return broken_links_of(to.node); });
  }
  if (prefers_own_site && !site_.empty()) {
    std::ranges::stable_sort(near, {}, [&](const auto& to) { return is_elsewhere(to.node); });
  }
  near.insert(near.end(), far.begin(), far.end());
  if (!asked.is_sloppy) return near;
  find_fallbacks(asked.partition, true);
  for (const auto node : fallbacks_) {
    const auto target = links_.shard_of(node, asked.partition);
    if (target && node != self_) near.push_back(*target);
  }
  return near;
}

void Placements::note_hints_full(NodeId fallback) {
  hints_full_until_[fallback] = clock_.now() + limits::hints_full_pause;
}

/// Returns how likely `node` is to answer a request for `partition`. Only the shard that holds the
/// partition matters, because the node's other shards may already have stopped or may not have
/// started yet.
coordinator::Reach Placements::reach_of(NodeId node, PartitionId partition) {
  const PeerLinks::Health health = links_.health_of(node, partition);
  // Even a live node counts as unreachable if nothing can be sent to it right now. The coordinator
  // must learn this before it mints a dot for a write.
  if (!health.can_send) return coordinator::Reach::none;
  if (!health.is_alive && !health.is_connected) return coordinator::Reach::none;
  if (health.is_doubted) return coordinator::Reach::silent;
  return health.is_alive && !links_.is_slow(node) ? coordinator::Reach::good
                                                  : coordinator::Reach::doubtful;
}

const std::vector<NodeId>& Placements::fallbacks_of(PartitionId partition) {
  const auto [at, is_new] = lists_.try_emplace(partition);
  if (is_new) {
    const auto& epoch = *view_->epoch;
    auto list = epoch.preference_list(partition, epoch.members().size());
    std::erase_if(list, [&](NodeId node) { return epoch.holds(node, partition); });
    at->second = std::move(list);
  }
  return at->second;
}

/// Finds reachable fallbacks in the order of the preference list, and stops when it has enough. A
/// fallback refuses writes if it has no room for more hints or is leaving the cluster. Such
/// fallbacks are included only if `with_full` is true.
void Placements::find_fallbacks(PartitionId partition, bool with_full) {
  fallbacks_.clear();
  are_hints_full_ = false;
  for (const auto node : fallbacks_of(partition)) {
    if (fallbacks_.size() == limits::replicas_most) return;
    const bool is_here = node == self_;
    if (!is_here && reach_of(node, partition) == coordinator::Reach::none) continue;
    if (!with_full && view_->epoch->is_leaving(node)) continue;
    const auto full = hints_full_until_.find(node);
    const bool is_full =
        is_here ? hints_.is_full() : full != hints_full_until_.end() && full->second > clock_.now();
    if (is_full && !with_full) {
      are_hints_full_ = true;
    } else {
      fallbacks_.push_back(node);
    }
  }
}

}  // namespace coterie::service
