#include "ring/plan/staged.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "ring/epoch_check.h"
#include "ring/plan/members.h"
#include "ring/sites.h"

namespace coterie::plan {
namespace {

std::unexpected<Error> wrong(std::string why) {
  return fail(ErrorCode::invalid_argument, std::move(why));
}

std::unexpected<Error> refuse(std::string why) {
  return fail(ErrorCode::refused, std::move(why));
}

bool is_graphic(std::string_view text, std::size_t most) {
  return !text.empty() && text.size() <= most &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

Result<void> check_weight(std::uint32_t weight) {
  if (weight >= 1 && weight <= limits::weight_most) return {};
  return wrong("weight must be from 1 to " + std::to_string(limits::weight_most) + ", not " +
               std::to_string(weight));
}

Result<void> check_zone(std::string_view zone) {
  if (is_zone_name(zone)) return {};
  return wrong("a zone's name is 1 to " + std::to_string(limits::zone_name_bytes) +
               " ASCII characters, without a space at the beginning or end");
}

std::string copies_text(const Replicas& replicas) {
  return replicas.sites.empty() ? std::to_string(replicas.count) : text_of(replicas.sites);
}

std::size_t holders_among(const std::vector<Member>& members) {
  return static_cast<std::size_t>(std::ranges::count(members, false, &Member::is_witness));
}

const Member* new_member_in(const StagedChange& change) {
  if (const auto* join = std::get_if<Join>(&change)) return &join->member;
  if (const auto* replace = std::get_if<Replace>(&change)) return &replace->by;
  return nullptr;
}

/// Checks whether an operator's request, such as a join, may be added to the staged changes. This
/// class is a visitor for std::visit.
class Check {
 public:
  Check(const Epoch& base, std::span<const NodeId> former, std::span<const StagedChange> staged)
      : base_(base), former_(former), staged_(staged) {}

  Result<void> operator()(const Join& join) const { return check_new(join.member, nullptr); }

  Result<void> operator()(const Replace& replace) const {
    if (auto fine = check_member(replace.node); !fine) return fine;
    return check_new(replace.by, base_.member(replace.node));
  }

  Result<void> operator()(const Weigh& weigh) const {
    if (auto fine = check_member(weigh.node); !fine) return fine;
    if (base_.member(weigh.node)->weight == weigh.weight) {
      return refuse("node " + to_hex(weigh.node) + " has weight " + std::to_string(weigh.weight) +
                    " already");
    }
    return check_weight(weigh.weight);
  }

  Result<void> operator()(const Rezone& rezone) const {
    if (auto fine = check_member(rezone.node); !fine) return fine;
    if (base_.member(rezone.node)->zone == rezone.zone) {
      return refuse("node " + to_hex(rezone.node) + " is in zone " + rezone.zone + " already");
    }
    return check_zone(rezone.zone);
  }

  Result<void> operator()(const Leave& leave) const { return check_member(leave.node); }
  Result<void> operator()(const Remove& remove) const { return check_member(remove.node); }

  Result<void> operator()(const Resite& resite) const {
    if (auto fine = check_member(resite.node); !fine) return fine;
    const auto who = "node " + to_hex(resite.node);
    const std::string& site = base_.member(resite.node)->site;
    if (site == resite.site) return refuse(who + " is in site " + site + " already");
    if (has_site(base_.sites(), site) || has_site(base_.new_sites(), site)) {
      return refuse(who + " belongs to site " + site +
                    "; to move it, let it leave, empty its data directory, and join it again");
    }
    return check_site_name(resite.site);
  }

  Result<void> operator()(const Replicas& replicas) const {
    if (auto fine = check_counts(replicas); !fine) return fine;
    const std::string count = copies_text(replicas);
    for (const StagedChange& change : staged_) {
      if (!std::holds_alternative<Replicas>(change)) continue;
      return refuse("\"" + words(change) +
                    "\" is staged already; commit it first, or remove it with `clear`");
    }
    if (is_target(base_, replicas)) {
      return refuse(!base_.is_resizing() || base_.changes().front().stage == Stage::aborting
                        ? "the number of copies is " + count + " already"
                        : "a change to " + count + " copies is under way already");
    }
    const std::size_t members = holders_among(target_members(base_, staged_));
    if (members >= replicas.count) return {};
    return refuse(count + " copies need as many nodes, but the cluster would have " +
                  std::to_string(members) + "; stage a `join` for each missing node first");
  }

  Result<void> operator()(const Balance& balance) const {
    if (!base_.changes().empty()) {
      return refuse("change " + std::to_string(base_.changes().front().id) +
                    " is under way; run `balance` after it has ended");
    }
    for (const auto& [handover, configuration] : balance.moves) {
      const PartitionId partition = handover.partition;
      if (partition.value >= base_.partitions() ||
          base_.configuration(partition) != configuration ||
          handover.new_owners.size() != base_.replicas()) {
        return refuse("the ring has changed since the load was measured; run `balance` again");
      }
      for (const NodeId owner : handover.new_owners) {
        if (auto fine = check_member(owner); !fine) return fine;
      }
    }
    return {};
  }

 private:
  [[nodiscard]] Result<void> check_counts(const Replicas& replicas) const {
    if (!replicas.sites.empty()) return check_sites(replicas.sites);
    if (!base_.new_sites().empty()) {
      return wrong("this cluster has sites, so state the copies of each, as in: replicas " +
                   text_of(base_.new_sites()));
    }
    if (replicas.count >= 1 && replicas.count <= limits::replicas_most) return {};
    return wrong("the number of copies must be from 1 to " + std::to_string(limits::replicas_most));
  }

  [[nodiscard]] Result<void> check_member(NodeId node) const {
    if (base_.is_leaving(node)) {
      return refuse("node " + to_hex(node) + " already leaves by a change that is under way");
    }
    if (base_.member(node) != nullptr) return {};
    if (std::ranges::count(former_, node) != 0) {
      return fail(ErrorCode::not_found, "node " + to_hex(node) + " was removed from the cluster");
    }
    return fail(
        ErrorCode::not_found,
        "node " + to_hex(node) + " is not a member; `cluster-admin members` lists the members");
  }

  /// Checks a node that will become a member. It may have the same address as `replaced`, the node
  /// that it replaces.
  [[nodiscard]] Result<void> check_new(const Member& member, const Member* replaced) const {
    const auto who = "node " + to_hex(member.id);
    if (member.id.is_zero()) return wrong("the new node's id is zero");
    if (base_.member(member.id) != nullptr) return refuse(who + " is already a member");
    if (std::ranges::count(former_, member.id) != 0) {
      return refuse(who +
                    " was removed from the cluster earlier, and its data is old; empty its data "
                    "directory, start it again, and stage the node with its new id");
    }
    if (auto fine = check_weight(member.weight); !fine) return fine;
    if (auto fine = check_zone(member.zone); !fine) return fine;
    if (!is_graphic(member.address, limits::address_bytes)) {
      return wrong(who + " has no valid address");
    }
    return check_address(member, replaced);
  }

  [[nodiscard]] Result<void> check_address(const Member& member, const Member* replaced) const {
    for (const Member& other : base_.members()) {
      if (other.address != member.address || &other == replaced) continue;
      return refuse(member.address + " is the address of member " + to_hex(other.id) +
                    "; if that node lost its data, run: cluster-admin replace " + to_hex(other.id) +
                    " " + member.address);
    }
    for (const StagedChange& change : staged_) {
      const Member* other = new_member_in(change);
      if (other != nullptr && other->address == member.address) {
        return refuse(member.address + " is the address of another new node: " + words(change));
      }
    }
    return {};
  }

  const Epoch& base_;
  std::span<const NodeId> former_;
  std::span<const StagedChange> staged_;
};

Result<void> check_clones(const Epoch& base, std::span<const StagedChange> staged,
                          const StagedChange& change) {
  const Member* newcomer = new_member_in(change);
  if (newcomer == nullptr) return {};
  if (const Member* member = base.member(newcomer->id)) return check_no_clone(*newcomer, *member);
  for (const StagedChange& before : staged) {
    const Member* other = new_member_in(before);
    if (other == nullptr) continue;
    if (auto fine = check_no_clone(*newcomer, *other); !fine) return fine;
  }
  return {};
}

Result<void> check_once(std::span<const StagedChange> staged, const StagedChange& change) {
  for (const StagedChange& before : staged) {
    if (std::holds_alternative<Balance>(before) || std::holds_alternative<Balance>(change)) {
      return refuse("`balance` needs a commit of its own, but \"" + words(before) +
                    "\" is staged; commit it first, or remove it with `clear`");
    }
    for (const NodeId node : nodes_of(change)) {
      if (std::ranges::count(nodes_of(before), node) == 0) continue;
      return refuse("node " + to_hex(node) + " already has a staged change: " + words(before) +
                    "; commit it first, or remove it with `unstage` or `clear`");
    }
  }
  const auto* replace = std::get_if<Replace>(&change);
  if (replace != nullptr && replace->node == replace->by.id) {
    return refuse(
        "node " + to_hex(replace->node) +
        " cannot replace itself; a node that lost its data starts with a new id, so name that one");
  }
  return {};
}

Result<void> check_sizes(const Epoch& base, std::span<const StagedChange> staged) {
  const auto members = target_members(base, staged);
  const std::uint32_t replicas = target_replicas(base, staged);
  if (holders_among(members) < replicas) {
    return refuse("only " + std::to_string(holders_among(members)) +
                  " members would be left, but each partition needs " + std::to_string(replicas) +
                  " copies on different nodes; stage a `join` first, or use `replace`, or stage "
                  "fewer `replicas`");
  }
  if (members.size() > limits::nodes) {
    return refuse("a cluster has at most " + std::to_string(limits::nodes) + " members");
  }
  std::set<std::string_view> zones;
  for (const Member& member : members) zones.insert(member.zone);
  if (zones.size() > limits::zones) {
    return refuse("a cluster has at most " + std::to_string(limits::zones) + " zones");
  }
  return {};
}

std::string words_of(const Member& member) {
  if (member.is_witness) return to_hex(member.id) + " (witness, " + member.address + ")";
  const std::string site = member.site.empty() ? "" : "site " + member.site + ", ";
  return to_hex(member.id) + " (" + site + "zone " + member.zone + ", weight " +
         std::to_string(member.weight) + ", " + member.address + ")";
}

struct Words {
  std::string operator()(const Join& join) const { return "join " + words_of(join.member); }
  std::string operator()(const Replace& replace) const {
    return "replace " + std::string(replace.is_dead ? "dead " : "") + to_hex(replace.node) +
           " by " + words_of(replace.by);
  }
  std::string operator()(const Weigh& weigh) const {
    return "weight of " + to_hex(weigh.node) + " to " + std::to_string(weigh.weight);
  }
  std::string operator()(const Rezone& rezone) const {
    return "zone of " + to_hex(rezone.node) + " to " + rezone.zone;
  }
  std::string operator()(const Leave& leave) const { return "leave " + to_hex(leave.node); }
  std::string operator()(const Remove& remove) const {
    return "remove dead " + to_hex(remove.node);
  }
  std::string operator()(const Replicas& replicas) const {
    return "replicas " + copies_text(replicas);
  }
  std::string operator()(const Resite& resite) const {
    return "site of " + to_hex(resite.node) + " to " + resite.site;
  }
  std::string operator()(const Balance& balance) const {
    const std::size_t count = balance.moves.size();
    if (count == 0) return "balance by weights alone";
    return "balance " + std::to_string(count) + (count == 1 ? " partition" : " partitions");
  }
};

}  // namespace

Result<void> stage(const Epoch& base, std::span<const NodeId> former,
                   std::vector<StagedChange>& staged, StagedChange change) {
  if (std::ranges::count(staged, change) != 0) return {};
  if (auto fine = check_clones(base, staged, change); !fine) return fine;
  if (auto fine = check_once(staged, change); !fine) return fine;
  if (auto fine = std::visit(Check(base, former, staged), change); !fine) return fine;
  staged.push_back(std::move(change));
  auto fine = check_sizes(base, staged);
  if (!fine) staged.pop_back();
  return fine;
}

Result<void> check_no_clone(const Member& newcomer, const Member& other) {
  if (newcomer.id != other.id || newcomer.address == other.address) return {};
  return refuse("the node at " + newcomer.address + " has the same id as the node at " +
                other.address + ", " + to_hex(other.id) +
                ", so its data directory is a copy, for example from a cloned machine; stop the "
                "node at " +
                newcomer.address +
                ", empty its data directory, and start it again, which gives it a new id");
}

std::vector<NodeId> nodes_of(const StagedChange& change) {
  if (const auto* join = std::get_if<Join>(&change)) return {join->member.id};
  if (const auto* replace = std::get_if<Replace>(&change)) return {replace->node, replace->by.id};
  if (const auto* weigh = std::get_if<Weigh>(&change)) return {weigh->node};
  if (const auto* rezone = std::get_if<Rezone>(&change)) return {rezone->node};
  if (const auto* resite = std::get_if<Resite>(&change)) return {resite->node};
  if (const auto* leave = std::get_if<Leave>(&change)) return {leave->node};
  if (const auto* remove = std::get_if<Remove>(&change)) return {remove->node};
  return {};
}

std::uint32_t target_replicas(const Epoch& base, std::span<const StagedChange> staged) {
  for (const StagedChange& change : staged) {
    if (const auto* replicas = std::get_if<Replicas>(&change)) return replicas->count;
  }
  const bool is_aborted = base.is_resizing() && base.changes().front().stage == Stage::aborting;
  return is_aborted ? base.replicas() : base.new_replicas();
}

std::vector<Site> target_sites(const Epoch& base, std::span<const StagedChange> staged) {
  const bool is_aborted = base.is_resizing() && base.changes().front().stage == Stage::aborting;
  const auto now = is_aborted ? base.sites() : base.new_sites();
  for (const StagedChange& change : staged) {
    const auto* replicas = std::get_if<Replicas>(&change);
    if (replicas == nullptr) continue;
    std::vector<Site> out = replicas->sites;
    std::ranges::stable_sort(out, {}, [now](const Site& site) {
      return std::ranges::find(now, site.name, &Site::name);
    });
    return out;
  }
  return {now.begin(), now.end()};
}

bool is_target(const Epoch& base, const Replicas& replicas) {
  return replicas.count == target_replicas(base, {}) &&
         std::ranges::is_permutation(replicas.sites, target_sites(base, {}));
}

std::string words(const StagedChange& change) {
  return std::visit(Words{}, change);
}

}  // namespace coterie::plan
