#include "node/ports/admin/health/availability.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "ring/bucket_kinds.h"
#include "ring/plan/balance.h"
#include "ring/transition/entries.h"
#include "ring/transition/place_quorum.h"

namespace coterie::admin {
namespace {

using transition::Places;

/// A condition for a quorum: `needed` of the nodes in `owners` must answer.
struct Need {
  Places owners = 0;
  std::uint32_t needed = 0;
};

/// The highest R and W of all buckets, or a majority of the owners if there are no buckets.
struct Greatest {
  transition::Needed r;
  transition::Needed w;
  bool counts_sites = false;  // some bucket needs a majority in each site, or in that of a client
};

Greatest greatest_of(const Epoch& epoch) {
  Greatest out;
  for (const auto& bucket : epoch.buckets()) {
    const Bucket after = transition::among_new(epoch, bucket);
    out.r = {std::max(out.r.of_old, bucket.r), std::max(out.r.of_new, after.r)};
    out.w = {std::max(out.w.of_old, bucket.w), std::max(out.w.of_new, after.w)};
  }
  const transition::Needed majority{epoch.replicas() / 2 + 1, epoch.new_replicas() / 2 + 1};
  if (epoch.buckets().empty()) out = {.r = majority, .w = majority};
  out.counts_sites = has_site_quorums(epoch.buckets());
  return out;
}

/// The nodes that hold or are receiving a copy of one partition, and what their copies can do.
class Holders {
 public:
  /// A copy that can be read and has at most the trouble `excused` counts in all quorums.
  Holders(const Epoch& epoch, PartitionId partition, const Greatest& greatest,
          const std::set<NodeId>& reachable, const RingView* view,
          CopyTrouble excused = CopyTrouble::none)
      : epoch_(epoch), nodes_(epoch.holders(partition)) {
    for (std::size_t place = 0; place < nodes_.size(); ++place) {
      const CopyHealth copy = health_among(epoch, reachable, view, nodes_[place], partition);
      const bool is_excused = copy.trouble <= excused;
      if (copy.can_read) up_ |= Places{1} << place;
      if (copy.can_write || is_excused) writing_ |= Places{1} << place;
      if (copy.can_vote || is_excused) voting_ |= Places{1} << place;
      is_refilling_ = is_refilling_ || copy.trouble == CopyTrouble::refilling;
    }
    list_needs(transition::groups_of(epoch.at(partition)), greatest);
  }

  [[nodiscard]] const std::vector<NodeId>& nodes() const { return nodes_; }
  [[nodiscard]] bool is_up(std::size_t place) const { return (up_ >> place & 1) != 0; }
  [[nodiscard]] bool is_refilling() const { return is_refilling_; }
  [[nodiscard]] bool lacks_votes() const { return voting_ != writing_; }
  [[nodiscard]] bool lacks_room() const { return writing_ != up_; }
  [[nodiscard]] bool counts(std::size_t place) const { return (voting_ >> place & 1) != 0; }
  [[nodiscard]] bool is_full() const { return voting_ == (Places{1} << nodes_.size()) - 1; }

  /// Returns how many more nodes the partition can lose in the worst case and still reach its
  /// quorums. Returns nullopt if a quorum is already unreachable.
  [[nodiscard]] std::optional<std::uint32_t> spare() const {
    std::uint32_t out = epoch_.replicas();
    for (const auto& need : needs_) {
      const auto up = static_cast<std::uint32_t>(std::popcount(need.owners & up_));
      if (up < need.needed) return std::nullopt;
      out = std::min(out, up - need.needed);
    }
    return out;
  }

  [[nodiscard]] std::ptrdiff_t quorums_lost() const {
    return std::ranges::count_if(needs_, [this](const Need& need) {
      return static_cast<std::uint32_t>(std::popcount(need.owners & up_)) < need.needed;
    });
  }

  /// Returns how many whole zones the partition can lose in the worst case and still reach its
  /// quorums. Call this only if all quorums are currently reachable.
  [[nodiscard]] std::uint32_t spare_zones() const {
    auto out = static_cast<std::uint32_t>(limits::zones);
    std::vector<std::string> zones;
    for (const NodeId node : nodes_) zones.push_back(epoch_.member(node)->whole_zone());
    for (const auto& need : needs_) {
      std::map<std::string_view, std::uint32_t> by_zone;
      std::uint32_t up = 0;
      for (std::size_t place = 0; place < nodes_.size(); ++place) {
        if (!is_up(place) || (need.owners >> place & 1) == 0) continue;
        ++up;
        ++by_zone[zones[place]];
      }
      out = std::min(out, plan::zones_to_spare(by_zone, up - need.needed));
    }
    return out;
  }

 private:
  void list_needs(const transition::Groups& groups, const Greatest& greatest) {
    const auto add = [this](Places owners, Places able, std::uint32_t needed) {
      if (owners != 0) needs_.push_back({static_cast<Places>(owners & able), needed});
    };
    add(groups.readers(), up_, greatest.r.of_readers(groups.stage));
    add(groups.old_owners, writing_, greatest.w.of_old);
    add(groups.new_owners, writing_, greatest.w.of_new);
    for (const auto* sites : {&groups.old_sites, &groups.new_sites}) {
      for (const Places site :
           sites->asked_by(greatest.counts_sites ? SiteQuorum::each : SiteQuorum::none)) {
        add(site, writing_, transition::majority_among(site));
      }
    }
    if (!lacks_votes()) return;
    // Linearizable buckets need the votes of a majority of the old owners, and of the new ones.
    for (const Places owners : {groups.old_owners, groups.new_owners}) {
      add(owners, voting_, static_cast<std::uint32_t>(std::popcount(owners)) / 2 + 1);
    }
  }

  const Epoch& epoch_;
  std::vector<Need> needs_;
  std::vector<NodeId> nodes_;
  Places up_ = 0;       // the copies that can be read
  Places writing_ = 0;  // those of `up_` that take writes
  Places voting_ = 0;   // those of `writing_` that vote in linearizable buckets
  bool is_refilling_ = false;
};

/// Finds the partitions that can tolerate the fewest additional node failures. Partitions must be
/// added in ascending order.
class Thinnest {
 public:
  void add(PartitionId partition, const Holders& holders) {
    const auto spare = holders.spare();
    if (is_any_ && spare > out_.spare) return;
    if (!is_any_ || spare < out_.spare) start_with(spare);
    ++out_.partitions;
    if (out_.first.size() < limits::partitions_named) out_.first.push_back(partition);
    for (std::size_t place = 0; place < holders.nodes().size(); ++place) {
      if (holders.counts(place)) {
        resting_on_.insert(holders.nodes()[place]);
      } else {
        ++lacking_[holders.nodes()[place]];
      }
    }
  }

  ThinPartitions take() {
    // There is nothing to report if even the most vulnerable partitions have all their copies
    // available.
    if (lacking_.empty()) return {};
    for (const auto& [node, partitions] : lacking_) out_.lacking.push_back({node, partitions});
    out_.resting_on.assign(resting_on_.begin(), resting_on_.end());
    return std::move(out_);
  }

 private:
  void start_with(std::optional<std::uint32_t> spare) {
    is_any_ = true;
    out_ = {.spare = spare};
    lacking_.clear();
    resting_on_.clear();
  }

  bool is_any_ = false;
  ThinPartitions out_;
  std::map<NodeId, std::uint32_t> lacking_;
  std::set<NodeId> resting_on_;
};

}  // namespace

CopyHealth health_among(const Epoch& epoch, const std::set<NodeId>& reachable, const RingView* view,
                        NodeId node, PartitionId partition) {
  static const MemberMeta sound;
  const PeerView* peer = view == nullptr ? nullptr : view->peer(node);
  return copy_health(peer == nullptr ? sound : peer->meta, reachable.contains(node), partition,
                     epoch.partitions());
}

Availability availability_of(const Epoch& epoch, const std::set<NodeId>& reachable,
                             const RingView* view) {
  const Greatest greatest = greatest_of(epoch);
  Availability out{.partitions = epoch.partitions(),
                   .quorum = std::max(greatest.r.of_old, greatest.w.of_old)};
  std::uint32_t nodes = epoch.replicas();
  auto zones = static_cast<std::uint32_t>(limits::zones);
  Thinnest thinnest;
  for (std::uint32_t p = 0; p < epoch.partitions(); ++p) {
    const Holders holders(epoch, PartitionId{p}, greatest, reachable, view);
    if (epoch.stage(PartitionId{p}) != Stage::stable) ++out.changing;
    if (holders.is_refilling()) ++out.refilling;
    if (holders.lacks_votes()) ++out.without_votes;
    thinnest.add(PartitionId{p}, holders);
    const auto spare = holders.spare();
    if (!spare) {
      ++out.without_quorum;
      if (holders.lacks_room() &&
          Holders(epoch, PartitionId{p}, greatest, reachable, view, CopyTrouble::full).spare()) {
        ++out.read_only;
      }
      continue;
    }
    ++(holders.is_full() ? out.full : out.short_of_copies);
    nodes = std::min(nodes, *spare);
    zones = std::min(zones, holders.spare_zones());
  }
  if (out.without_quorum == 0) {
    out.nodes_may_fail = nodes;
    out.zones_may_fail = zones;
  }
  out.thin = thinnest.take();
  return out;
}

std::vector<PartitionId> resting_on(const Epoch& epoch, const std::set<NodeId>& reachable,
                                    const RingView* view, NodeId node) {
  auto others = reachable;
  others.erase(node);
  const Greatest greatest = greatest_of(epoch);
  std::vector<PartitionId> out;
  for (const auto partition : epoch.partitions_held_by(node)) {
    const auto rests = [&](CopyTrouble excused) {
      const Holders with(epoch, partition, greatest, reachable, view, excused);
      const Holders without(epoch, partition, greatest, others, view, excused);
      // While one site is away, the other sites still need their own majorities.
      return without.quorums_lost() > with.quorums_lost() &&
             (with.quorums_lost() == 0 || greatest.counts_sites);
    };
    // If votes or writes have lost their quorum already, other requests may still need the node.
    if (rests(CopyTrouble::none) || rests(CopyTrouble::without_votes) || rests(CopyTrouble::full)) {
      out.push_back(partition);
    }
  }
  return out;
}

}  // namespace coterie::admin
