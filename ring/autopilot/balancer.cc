#include "ring/autopilot/balancer.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "base/planted.h"
#include "ring/tilts.h"

namespace coterie::autopilot {
namespace {

// An overloaded member is relieved down to `relieved`, and no other member is loaded beyond that.
// The gap to `overload` keeps small changes of the load from causing new moves.
constexpr double relieved = 1.15;
// The same for disks. A disk that has shed partitions is too full to get others by balancing.
constexpr double disk_relieved = 0.7;
constexpr double disk_receiving = 0.6;
// A member keeps this share of its fair bytes, even if a hot partition overloads it.
constexpr double bytes_kept = 0.5;
// A move may overload the receiver if it still has less than this share of what the giver had.
constexpr double clearly_less = 0.8;
// A member gives nothing away, unless that takes this share of its load or ends its overload.
constexpr double gain_least = 0.05;
// A member that has less than this much above its fair share is not overloaded.
constexpr double excess_bytes_least = 256 * 1024;
constexpr double excess_requests_least = 10;

enum Measure : std::uint8_t { by_disk, by_bytes, by_requests };
constexpr std::array measures = {by_disk, by_bytes, by_requests};
using Amounts = std::array<double, measures.size()>;

/// A member that holds data.
struct Holder {
  NodeId id;
  std::string zone;
  std::size_t site = 0;
  Amounts has = {};
  Amounts fair = {};  // for disks, the room for data; 0 if the measure does not count
  std::vector<std::uint32_t> partitions = {};  // before any move

  [[nodiscard]] double level(Measure by, double more = 0) const {
    return fair[by] == 0 ? 0 : (has[by] + more) / fair[by];
  }
  [[nodiscard]] double excess(Measure by) const {
    return has[by] - fair[by] * (by == by_disk ? disk_relieved : relieved);
  }
  [[nodiscard]] bool is_overloaded(Measure by) const {
    if (by == by_disk) return level(by) > disk_filling;
    const double least = by == by_bytes ? excess_bytes_least : excess_requests_least;
    return level(by) > overload && has[by] - fair[by] >= least;
  }
};

class Balancer {
 public:
  Balancer(const Epoch& epoch, const plan::PlanFacts& facts, std::span<const Requests> requests,
           const BalanceLimits& limits)
      : epoch_(epoch),
        limits_(limits),
        bytes_(facts.partition_bytes),
        requests_(requests.begin(), requests.end()),
        bytes_left_(limits.bytes) {
    bytes_.resize(epoch.partitions());
    requests_.resize(epoch.partitions());
    list_holders();
    add_up(facts);
  }

  Balancing run() {
    Balancing out{.before = loads(), .too_hot = too_hot()};
    relieve_all({.by = by_disk});
    out.sheds = !moved_.empty();
    if (!out.sheds) {
      if (!is_planted("balancer moves data first")) relieve_all({by_requests, true});
      relieve_all({.by = by_bytes});
      relieve_all({.by = by_requests});
    }
    out.after = loads();
    for (const std::uint32_t partition : changed_) {
      const PartitionId id{partition};
      Handover handover{.partition = id, .new_owners = {}};
      for (const std::size_t owner : owners_of(partition)) {
        handover.new_owners.push_back(holders_[owner].id);
      }
      if (std::ranges::equal(handover.new_owners, epoch_.owners(id))) continue;
      (moved_.contains(partition) ? out.moved : out.reordered).push_back(id);
      out.change.moves.push_back({std::move(handover), epoch_.configuration(id)});
    }
    return out;
  }

 private:
  /// One way to relieve members: by one measure, and with or without moving data.
  struct Way {
    Measure by = by_bytes;
    bool reorders = false;
  };
  /// A partition that a member could give away, and the load that would go with it.
  struct Offer {
    std::uint32_t partition = 0;
    Amounts amounts = {};
  };
  struct Gift {
    Offer offer;
    std::size_t to = 0;
    bool is_first_change = false;  // of this partition
  };

  /// A member without partitions is left out: its join was aborted, perhaps by an operator.
  void list_holders() {
    const auto& owners = epoch_.contents().owners;
    const std::set<NodeId> owning(owners.begin(), owners.end());
    std::vector<Member> members = epoch_.contents().members;
    std::erase_if(members, [&owning](const Member& one) { return !owning.contains(one.id); });
    const auto parts = untilted_parts(members, {owners, epoch_.replicas(), epoch_.sites()});
    std::map<NodeId, std::size_t> index;
    for (std::size_t site = 0; site < parts.size(); ++site) {
      const std::vector<double> shares = fair_shares(parts[site]);
      for (std::size_t i = 0; i < shares.size(); ++i) {
        const PlacementNode& node = parts[site].nodes[i];
        index[node.id] = holders_.size();
        holders_.push_back(
            {.id = node.id, .zone = node.zone, .site = site, .fair = {0, shares[i], shares[i]}});
      }
    }
    for (const NodeId owner : owners) owners_.push_back(index.at(owner));
  }

  /// Sums up the load of each member, and turns its fair fractions into amounts.
  void add_up(const plan::PlanFacts& facts) {
    std::map<std::size_t, Amounts> of_site;
    for (std::uint32_t partition = 0; partition < epoch_.partitions(); ++partition) {
      for (const std::size_t owner : owners_of(partition)) {
        Holder& holder = holders_[owner];
        holder.partitions.push_back(partition);
        const Amounts amounts = load_of(partition, owner);
        for (const Measure by : measures) {
          holder.has[by] += amounts[by];
          of_site[holder.site][by] += amounts[by];
        }
      }
    }
    for (Holder& holder : holders_) {
      for (const Measure by : measures) holder.fair[by] *= of_site[holder.site][by];
      if (of_site[holder.site][by_requests] < excess_requests_least) holder.fair[by_requests] = 0;
      const auto free = facts.free_bytes.find(holder.id);
      const auto held = facts.held_bytes.find(holder.id);
      if (free == facts.free_bytes.end() || held == facts.held_bytes.end()) continue;
      // The space of partitions that have moved away returns slowly, so it counts as free already.
      holder.fair[by_disk] = static_cast<double>(held->second) + static_cast<double>(free->second);
      holder.has[by_disk] = std::min(holder.has[by_disk], static_cast<double>(held->second));
    }
  }

  [[nodiscard]] std::span<std::size_t> owners_of(std::uint32_t partition) {
    return std::span(owners_).subspan(std::size_t{partition} * epoch_.replicas(),
                                      epoch_.replicas());
  }

  [[nodiscard]] Amounts load_of(std::uint32_t partition, std::size_t owner) {
    const auto size = static_cast<double>(bytes_[partition]);
    const Requests& requests = requests_[partition];
    return {size, size, requests.shared + (owners_of(partition)[0] == owner ? requests.led : 0)};
  }

  [[nodiscard]] std::vector<MemberLoad> loads() const {
    std::vector<MemberLoad> out;
    out.reserve(holders_.size());
    for (const Holder& one : holders_) {
      out.push_back({one.id, one.level(by_bytes), one.level(by_requests), one.level(by_disk),
                     one.is_overloaded(by_bytes) || one.is_overloaded(by_requests)});
    }
    std::ranges::sort(out, {}, &MemberLoad::node);
    return out;
  }

  [[nodiscard]] std::vector<PartitionId> too_hot() {
    std::vector<PartitionId> out;
    for (std::uint32_t partition = 0; partition < epoch_.partitions(); ++partition) {
      const Holder& first = holders_[owners_of(partition)[0]];
      const double own = requests_[partition].led + requests_[partition].shared;
      if (first.is_overloaded(by_requests) && own > first.fair[by_requests] * relieved) {
        out.push_back(PartitionId{partition});
      }
    }
    std::ranges::stable_sort(out, std::greater{}, [this](PartitionId one) {
      return requests_[one.value].led + requests_[one.value].shared;
    });
    return out;
  }

  /// Relieves each overloaded member once, the worst first. A member that gets a very heavy
  /// partition on the way has its turn, too.
  void relieve_all(Way way) {
    std::vector<bool> is_done(holders_.size());
    for (;;) {
      std::optional<std::size_t> worst;
      for (std::size_t i = 0; i < holders_.size(); ++i) {
        if (is_done[i] || !holders_[i].is_overloaded(way.by)) continue;
        if (!worst || holders_[i].level(way.by) > holders_[*worst].level(way.by)) worst = i;
      }
      if (!worst) return;
      is_done[*worst] = true;
      const double had = holders_[*worst].has[way.by];
      gifts_.clear();
      relieve(*worst, way);
      if (is_worth(holders_[*worst], had, way.by)) continue;
      for (const Gift& gift : gifts_) take_back(gift, *worst, way);
    }
  }

  [[nodiscard]] bool is_worth(const Holder& giver, double had, Measure by) const {
    // A plan that is as large as a plan may be is the first of several.
    const bool is_first_part = gifts_.size() >= limits::balanced_partitions;
    return by == by_disk || is_first_part || !giver.is_overloaded(by) ||
           giver.has[by] <= had * (1 - gain_least);
  }

  void relieve(std::size_t from, Way way) {
    const Holder& giver = holders_[from];
    std::vector<Offer> offers = offers_of(from, way);
    const auto amount = [way](const Offer& offer) { return offer.amounts[way.by]; };
    // Requests that need few bytes to move go first. Otherwise, large steps need few moves.
    std::ranges::stable_sort(offers, std::greater{}, [&](const Offer& offer) {
      return way.by == by_requests ? amount(offer) / (offer.amounts[by_bytes] + 1) : amount(offer);
    });
    const auto give_while = [&](const auto& is_wanted, bool may_overload) {
      std::erase_if(offers, [&](const Offer& offer) {
        return is_wanted(offer) && give(offer, from, way, may_overload);
      });
    };
    const auto is_overloaded = [&](const Offer&) { return giver.is_overloaded(way.by); };
    const auto is_too_heavy = [&](const Offer& offer) {
      return is_overloaded(offer) && amount(offer) > giver.fair[way.by] * (relieved - 1);
    };
    give_while([&](const Offer& offer) { return amount(offer) <= giver.excess(way.by); }, false);
    // The partitions that are left are larger than the excess, or nobody could take them.
    std::ranges::stable_sort(offers, {}, amount);
    give_while(is_overloaded, false);
    if (way.by != by_disk) give_while(is_too_heavy, true);
  }

  [[nodiscard]] std::vector<Offer> offers_of(std::size_t from, Way way) {
    std::vector<Offer> out;
    for (const std::uint32_t partition : holders_[from].partitions) {
      const auto& resting = way.reorders ? limits_.unreordered : limits_.unmoved;
      if (moved_.contains(partition) || resting.contains(PartitionId{partition})) continue;
      Offer offer{.partition = partition, .amounts = load_of(partition, from)};
      if (way.reorders) {
        const bool may_give = owners_of(partition)[0] == from && !changed_.contains(partition);
        offer.amounts = {0, 0, may_give ? requests_[partition].led : 0};
      }
      if (offer.amounts[way.by] > 0) out.push_back(offer);
    }
    return out;
  }

  /// Gives the partition to the least loaded member that can take it. Returns false if none can.
  bool give(const Offer& offer, std::size_t from, Way way, bool may_overload) {
    if (!may_give(offer, from, way)) return false;
    const auto owners = owners_of(offer.partition);
    const Holder& giver = holders_[from];
    std::optional<std::size_t> best;
    const auto level_at = [&](std::size_t to) {
      return holders_[to].level(way.by, offer.amounts[way.by]);
    };
    for (std::size_t to = 0; to < holders_.size(); ++to) {
      const bool is_owner = std::ranges::count(owners, to) != 0;
      if (to == from || holders_[to].site != giver.site || is_owner != way.reorders) continue;
      if (best && level_at(to) >= level_at(*best)) continue;
      const double ceiling = may_overload ? giver.level(way.by) * clearly_less : relieved;
      if (!has_room(holders_[to], offer, way.by, ceiling)) continue;
      if (way.reorders || keeps_spread(owners, giver, holders_[to])) best = to;
    }
    if (!best) return false;
    gifts_.push_back({offer, *best, changed_.insert(offer.partition).second});
    hand_over(offer, from, *best, way);
    if (way.reorders) return true;
    moved_.insert(offer.partition);
    ++given_[from];
    bytes_left_ -= bytes_[offer.partition];
    return true;
  }

  void take_back(const Gift& gift, std::size_t giver, Way way) {
    const std::uint32_t partition = gift.offer.partition;
    hand_over(gift.offer, gift.to, giver, way);
    if (gift.is_first_change) changed_.erase(partition);
    if (way.reorders) return;
    moved_.erase(partition);
    --given_[giver];
    bytes_left_ += bytes_[partition];
  }

  void hand_over(const Offer& offer, std::size_t from, std::size_t to, Way way) {
    for (const Measure by : measures) {
      holders_[from].has[by] -= offer.amounts[by];
      holders_[to].has[by] += offer.amounts[by];
    }
    const auto owners = owners_of(offer.partition);
    if (way.reorders) return std::swap(owners[0], *std::ranges::find(owners, to));
    *std::ranges::find(owners, from) = to;
  }

  [[nodiscard]] bool may_give(const Offer& offer, std::size_t from, Way way) {
    if (changed_.size() >= limits::balanced_partitions) return false;
    if (way.reorders) return true;
    const Holder& giver = holders_[from];
    const bool is_last = given_[from] + 1 >= giver.partitions.size();
    const bool empties = way.by == by_requests && giver.fair[by_bytes] >= excess_bytes_least &&
                         giver.level(by_bytes, -offer.amounts[by_bytes]) < bytes_kept;
    return bytes_[offer.partition] <= bytes_left_ && !is_last && !empties;
  }

  /// `ceiling` is the highest level by the measure `by`. The other measures must stay low, too.
  [[nodiscard]] static bool has_room(const Holder& to, const Offer& offer, Measure by,
                                     double ceiling) {
    if (by == by_disk) return to.level(by, offer.amounts[by]) <= disk_relieved;
    const Measure other = by == by_bytes ? by_requests : by_bytes;
    Holder after{.id = to.id, .zone = {}, .has = to.has, .fair = to.fair};
    for (const Measure each : measures) after.has[each] += offer.amounts[each];
    const bool moves_data = offer.amounts[by_disk] > 0;
    if (moves_data && after.level(by_disk) > disk_receiving) return false;
    if (offer.amounts[other] > 0 && after.is_overloaded(other)) return false;
    return after.level(by) <= ceiling;
  }

  /// Returns true if the move leaves the partition's copies spread over zones at least as well.
  [[nodiscard]] bool keeps_spread(std::span<const std::size_t> owners, const Holder& from,
                                  const Holder& to) const {
    if (from.zone == to.zone || is_planted("balancer ignores zones")) return true;
    const auto copies_beside = [&](const Holder& holder) {
      return std::ranges::count_if(owners, [&](std::size_t owner) {
        return holders_[owner].site == holder.site && holders_[owner].zone == holder.zone;
      });
    };
    return copies_beside(to) < copies_beside(from);
  }

  const Epoch& epoch_;
  const BalanceLimits& limits_;
  std::vector<std::uint64_t> bytes_;
  std::vector<Requests> requests_;
  std::uint64_t bytes_left_;
  std::vector<Holder> holders_;
  std::vector<std::size_t> owners_;  // indexes into holders_, laid out like EpochContents::owners
  std::vector<Gift> gifts_;          // of the member that is being relieved
  std::set<std::uint32_t> changed_;
  std::set<std::uint32_t> moved_;  // the changed partitions that get a new owner; one in each
  std::map<std::size_t, std::size_t> given_;  // how many partitions each holder has given away
};

}  // namespace

Balancing balance(const Epoch& epoch, const plan::PlanFacts& facts,
                  std::span<const Requests> requests, const BalanceLimits& limits) {
  return Balancer(epoch, facts, requests, limits).run();
}

}  // namespace coterie::autopilot
