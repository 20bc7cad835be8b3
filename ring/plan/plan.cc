#include "ring/plan/plan.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "ring/flush/steps.h"
#include "ring/plan/members.h"
#include "ring/plan/under_way.h"
#include "ring/sites.h"
#include "ring/succession.h"
#include "ring/tilts.h"
#include "ring/transition/entries.h"
#include "ring/transition/sources.h"

namespace coterie::plan {
namespace {

std::unexpected<Error> no_plan(std::string why) {
  return fail(ErrorCode::refused, std::move(why));
}

/// Checks that the staged changes are still valid for `base`. Joins and a resize are checked before
/// leaves, because a member may only be able to leave once other nodes have joined or the number of
/// copies has been reduced.
Result<std::vector<StagedChange>> staged_again(const Epoch& base,
                                               std::span<const StagedChange> staged,
                                               std::span<const NodeId> former) {
  std::vector<StagedChange> ordered(staged.begin(), staged.end());
  std::ranges::sort(ordered, {}, [](const StagedChange& change) {
    if (nodes_of(change).empty()) return std::pair(std::size_t{1}, NodeId{});
    if (std::holds_alternative<Resite>(change))
      return std::pair(std::size_t{0}, nodes_of(change).front());
    return std::pair(change.index(), nodes_of(change).front());
  });
  std::vector<StagedChange> out;
  for (StagedChange& change : ordered) {
    if (auto fine = stage(base, former, out, std::move(change)); !fine) {
      return std::unexpected(std::move(fine.error()));
    }
  }
  return out;
}

/// Chooses the owners that each partition will have after the change. A replacement node is treated
/// as if it already owned the replaced node's partitions, so that it inherits them.
Result<std::vector<NodeId>> target_owners(const Epoch& base, std::span<const StagedChange> staged,
                                          const std::vector<Member>& members) {
  const auto sites = target_sites(base, staged);
  if (auto fine = check_members_fit(members, sites); !fine) return std::unexpected(fine.error());
  auto previous = owners_when_ended(base);
  for (const StagedChange& change : staged) {
    if (const auto* replace = std::get_if<Replace>(&change)) {
      std::ranges::replace(previous, replace->node, replace->by.id);
    }
  }
  return place_in_sites({.members = members,
                         .partitions = base.partitions(),
                         .replicas = target_replicas(base, staged),
                         .sites = sites,
                         .previous = {previous, base.replicas(), base.sites()},
                         .fixed = fixed_partitions(base)});
}

/// Returns the staged moves of the balancer, or null if the solver chooses the owners.
const Balance* balance_in(std::span<const StagedChange> staged) {
  const auto* balance = staged.empty() ? nullptr : std::get_if<Balance>(&staged.front());
  return balance != nullptr && !balance->moves.empty() ? balance : nullptr;
}

std::vector<NodeId> balanced_owners(const Epoch& base, const Balance& balance) {
  std::vector<NodeId> out = base.contents().owners;
  for (const Balance::Move& move : balance.moves) {
    const std::size_t first = std::size_t{move.handover.partition.value} * base.replicas();
    std::ranges::copy(move.handover.new_owners, std::span(out).subspan(first).begin());
  }
  return out;
}

bool changes_sites(const Epoch& base, std::span<const StagedChange> staged) {
  return !std::ranges::equal(base.sites(), target_sites(base, staged));
}

std::vector<Handover> handovers_to(const Epoch& base, const Plan& plan) {
  const std::span<const NodeId> owners = plan.owners;
  const bool moves_all = changes_sites(base, plan.staged);
  std::vector<Handover> out;
  const std::size_t replicas = owners.size() / base.partitions();
  for (std::uint32_t number = 0; number < base.partitions(); ++number) {
    const PartitionId partition{number};
    const auto target = owners.subspan(number * replicas, replicas);
    if (base.stage(partition) != Stage::stable) continue;
    if (!moves_all && std::ranges::equal(base.owners(partition), target)) continue;
    out.push_back({.partition = partition, .new_owners = {target.begin(), target.end()}});
  }
  return out;
}

/// Returns the leaving nodes that must remain members until a change finishes. These are the nodes
/// that an earlier change is removing and, if `plan` moves any partitions, the nodes that `plan`
/// removes.
std::vector<Member> staying_on(const Epoch& base, const Plan& plan) {
  const auto already = already_leaving(base);
  std::vector<Member> out;
  for (const Member& member : base.members()) {
    const bool leaves = !std::ranges::binary_search(plan.members, member.id, {}, &Member::id);
    const bool is_earlier = std::ranges::binary_search(already, member.id);
    if (leaves && (is_earlier || !plan.handovers.empty())) out.push_back(member);
  }
  return out;
}

Result<Epoch> next_epoch(const Epoch& base, const Plan& plan) {
  EpochContents next = transition::following(base);
  next.members = plan.members;
  std::ranges::copy(staying_on(base, plan), std::back_inserter(next.members));
  std::ranges::sort(next.members, {}, &Member::id);
  if (!plan.handovers.empty()) {
    auto opened = transition::open_change(next, plan.handovers, plan.removed, plan.leaving);
    if (!opened) return std::unexpected(std::move(opened.error()));
  }
  if (changes_sites(base, plan.staged)) next.new_sites = target_sites(base, plan.staged);
  next.voters = voters_of(next);
  auto made = Epoch::make(std::move(next));
  if (!made) return made;
  if (auto fine = check_succession(base, *made); !fine) {
    return std::unexpected(std::move(fine.error()));
  }
  return made;
}

/// Returns a hash of the epoch that no flush changes, so that an operator can commit a plan while
/// clients flush. A change that the epoch opens has the epoch's number as its id.
std::uint64_t hash_beside_flushes(const Epoch& epoch, bool is_next) {
  if (!epoch.contents().has_large_changes) return epoch.hash();
  EpochContents contents = without_flushes(epoch.contents());
  contents.number.number = UINT64_MAX;
  for (Change& change : contents.changes) {
    if (is_next && change.id == epoch.number().number) change.id = UINT64_MAX;
  }
  const auto plain = Epoch::make(std::move(contents));
  return plain ? plain->hash() : epoch.hash();
}

std::uint64_t hash_of(const Epoch& base, const Plan& plan) {
  Bytes bytes;
  ByteWriter writer(bytes);
  writer.u64(hash_beside_flushes(base, false));
  writer.u64(hash_beside_flushes(plan.next, true));
  writer.varint(plan.staged.size());
  for (const StagedChange& change : plan.staged) writer.sized(words(change));
  for (const auto* nodes : {&plan.owners, &plan.leaving, &plan.removed}) {
    writer.varint(nodes->size());
    for (const NodeId node : *nodes) {
      writer.u64(node.high);
      writer.u64(node.low);
    }
  }
  return hash64(bytes);
}

std::vector<NodeId> ids_of(const std::vector<Member>& members) {
  std::vector<NodeId> out;
  for (const Member& member : members) out.push_back(member.id);
  return out;
}

/// Rejects the plan if more than half of its moves would have to wait. A copy has to wait if its
/// partition is part of another change that is still running.
Result<void> check_worth(const Epoch& base, const Plan& plan) {
  std::size_t moves = 0;
  for (const Handover& handover : plan.handovers) {
    moves += transition::gained(plan.next.at(handover.partition)).size();
  }
  if (plan.left_for_later <= moves) return {};
  std::string changes = base.changes().size() == 1 ? "change " : "changes ";
  for (const Change& change : base.changes()) {
    changes += (&change == base.changes().data() ? "" : ", ") + std::to_string(change.id);
  }
  return no_plan(
      "waits for " + changes + ", because " + std::to_string(plan.left_for_later) + " of the " +
      std::to_string(moves + plan.left_for_later) +
      " copies that should move are in its partitions; run `plan` again after it has ended");
}

bool is_as_before(const Epoch& base, const Epoch& next) {
  EpochContents same = base.contents();
  same.number = next.number();
  return same == next.contents();
}

}  // namespace

Result<Plan> make_plan(const Epoch& base, std::span<const StagedChange> staged,
                       std::span<const NodeId> former) {
  auto again = staged_again(base, staged, former);
  if (!again) return std::unexpected(std::move(again.error()));
  const bool resizes = base.is_resizing() || changes_sites(base, *again) ||
                       target_replicas(base, *again) != base.replicas();
  if (resizes && !base.changes().empty()) {
    return no_plan("waits for change " + std::to_string(base.changes().front().id) +
                   ", because no other change can run while the number of copies changes; run "
                   "`plan` again after it has ended");
  }
  if (auto free = check_free_to_go(base, *again); !free) {
    return std::unexpected(std::move(free.error()));
  }

  Plan plan{.staged = std::move(*again),
            .members = {},
            .owners = {},
            .handovers = {},
            .leaving = {},
            .removed = {},
            .next = base,
            .left_for_later = 0};
  plan.members = target_members(base, plan.staged);
  if (const Balance* balance = balance_in(plan.staged)) {
    plan.owners = balanced_owners(base, *balance);
    set_tilts(plan.members, {plan.owners, base.replicas(), base.sites()});
  } else {
    auto owners = target_owners(base, plan.staged, plan.members);
    if (!owners) return std::unexpected(std::move(owners.error()));
    plan.owners = std::move(*owners);
  }
  plan.handovers = handovers_to(base, plan);
  if (!plan.handovers.empty()) {
    const auto already = already_leaving(base);
    std::ranges::set_difference(ids_of(staying_on(base, plan)), already,
                                std::back_inserter(plan.leaving));
    plan.removed = removed_nodes(plan.staged);
  }

  auto next = next_epoch(base, plan);
  if (!next) return std::unexpected(std::move(next.error()));
  plan.next = std::move(*next);
  plan.left_for_later = left_for_later(base, plan.members, plan.owners);
  if (auto worth = check_worth(base, plan); !worth) {
    return std::unexpected(std::move(worth.error()));
  }
  if (is_as_before(base, plan.next)) {
    return no_plan("nothing is staged, and every partition already has the right owners");
  }
  plan.hash = hash_of(base, plan);
  return plan;
}

}  // namespace coterie::plan
