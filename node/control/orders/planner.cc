#include "node/control/orders/planner.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>
#include <variant>

#include "base/wire/feature_bits.h"
#include "node/common/at_rest.h"
#include "node/common/copy_health.h"
#include "node/common/features.h"
#include "node/control/orders/kept_writes.h"
#include "ring/birth.h"
#include "ring/plan/members.h"
#include "ring/sites.h"

namespace coterie {

using plan::StagedChange;

namespace {

const Member* newcomer_of(const StagedChange& change) {
  if (const auto* join = std::get_if<plan::Join>(&change)) return &join->member;
  if (const auto* replace = std::get_if<plan::Replace>(&change)) return &replace->by;
  return nullptr;
}

/// If too many voters are unreachable for an epoch to be decided, returns a message that lists
/// them. Otherwise returns an empty string.
std::string too_many_away(std::span<const NodeId> voters, const FactsByAddress& answers) {
  std::size_t away = 0;
  std::string names;
  for (const NodeId voter : voters) {
    if (answer_from(answers, voter) != nullptr) continue;
    names += (++away == 1 ? "" : ", ") + to_hex(voter);
  }
  if (2 * away < voters.size()) return {};
  return std::to_string(away) + " of the " + std::to_string(voters.size()) +
         " voters do not answer (" + names + ")";
}

/// Returns true if the plan is not worth committing: it could only change the voters, and one of
/// the planned voters is unreachable.
bool has_nothing_to_do(const plan::Plan& plan, const FactsByAddress& answers) {
  return plan.staged.empty() && plan.handovers.empty() &&
         !std::ranges::all_of(plan.next.voters(), [&answers](NodeId voter) {
           return answer_from(answers, voter) != nullptr;
         });
}

/// Refuses a resize, or the first use of sites or tilts, unless all members run a version that
/// supports it. Members that the plan removes as dead are not checked.
Result<void> check_versions(const Epoch& base, const plan::Plan& plan,
                            const FactsByAddress& answers) {
  if (plan.next.contents().uses_autopilot() && !base.contents().uses_autopilot()) {
    return check_members_know(base.members(), versions_in(answers), wire::autopilot_feature);
  }
  const bool gets_sites = uses_sites(plan.next.contents()) && !uses_sites(base.contents());
  if (!plan.next.is_resizing() && !gets_sites) return {};
  std::vector<Member> members = plan.next.contents().members;
  std::erase_if(members, [&plan](const Member& member) {
    return std::ranges::binary_search(plan.removed, member.id);
  });
  return check_members_know(members, versions_in(answers),
                            gets_sites ? wire::sites_feature : wire::resize_feature);
}

}  // namespace

std::vector<autopilot::Requests> requests_in(const FactsByAddress& answers,
                                             std::uint32_t partitions) {
  std::vector<autopilot::Requests> out(partitions);
  for (const auto& [address, answer] : answers) {
    if (!answer) continue;
    for (const wire::PartitionRequests& per_minute : answer->requests) {
      if (per_minute.partition.value >= partitions) continue;
      out[per_minute.partition.value].led += static_cast<double>(per_minute.led) / 60;
      out[per_minute.partition.value].shared += static_cast<double>(per_minute.shared) / 60;
    }
  }
  return out;
}

bool takes_for_dead(const StagedChange& change, NodeId node) {
  const auto* remove = std::get_if<plan::Remove>(&change);
  const auto* replace = std::get_if<plan::Replace>(&change);
  return (remove != nullptr && remove->node == node) ||
         (replace != nullptr && replace->is_dead && replace->node == node);
}

std::string still_answers(NodeId node) {
  return "node " + to_hex(node) +
         " answers, so it is not dead; use `leave` or `replace`, or stop it for good first";
}

const Result<plan::Plan>& Planner::current_plan() {
  const auto& base = seams_.epochs.newest();
  if (!planned_ || planned_->base != base || planned_->staged != seams_.staging.staged()) {
    planned_.emplace(base, seams_.staging.staged(),
                     plan::make_plan(*base, seams_.staging.staged(), seams_.epochs.former()));
  }
  return planned_->plan;
}

std::vector<Address> Planner::nodes() const {
  std::vector<Address> out = seams_.members.addresses();
  for (const StagedChange& change : seams_.staging.staged()) {
    const auto* member = newcomer_of(change);
    const auto address =
        member == nullptr ? std::nullopt : std::optional(Address::parse(member->address));
    if (address && *address) out.push_back(**address);
  }
  std::ranges::sort(out);
  out.erase(std::ranges::unique(out).begin(), out.end());
  return out;
}

plan::PlanFacts Planner::facts_in(const FactsByAddress& answers) const {
  const Epoch& base = *seams_.epochs.newest();
  plan::PlanFacts facts;
  facts.partition_bytes.resize(base.partitions());
  const std::uint64_t set_rate = base.contents().rates.stream_bytes;
  facts.bytes_a_second_most = set_rate != 0 ? set_rate : stream_bytes_a_second_;
  for (const auto& [address, answer] : answers) {
    if (!answer) continue;
    const auto& sizes = answer->sizes;
    facts.free_bytes[answer->node] = sizes.free_bytes;
    facts.held_bytes[answer->node] = sizes.data_bytes;
    facts.shards[answer->node] = answer->shards;
    for (std::size_t i = 0; i < sizes.partitions.size(); ++i) {
      if (sizes.partitions[i] >= base.partitions()) continue;
      auto& bytes = facts.partition_bytes[sizes.partitions[i]];
      bytes = std::max(bytes, sizes.partition_bytes[i]);
    }
    // A node that has received little has measured mostly the beginnings of its streams.
    facts.bytes_a_second = std::max(facts.bytes_a_second, sizes.stream_bytes_a_second);
  }
  const auto view = seams_.view();
  facts.unsure = copies_where(*view, [](const CopyHealth& copy) { return !copy.is_source; });
  facts.without_writes =
      copies_where(*view, [](const CopyHealth& copy) { return !copy.can_write; });
  facts.without_votes =
      copies_where(*view, [](const CopyHealth& copy) { return copy.can_write && !copy.can_vote; });
  return facts;
}

plan::PlanReport Planner::report_on(const plan::Plan& plan, const FactsByAddress& answers) const {
  const Epoch& base = *seams_.epochs.newest();
  plan::PlanFacts facts = facts_in(answers);
  std::vector<std::string> troubles;
  for (const Member& member : plan.next.members()) {
    if (answer_from(answers, member.id) != nullptr) continue;
    facts.unreachable.push_back(member.id);
    if (base.member(member.id) == nullptr) {
      troubles.push_back("node " + to_hex(member.id) + " at " + member.address +
                         " should become a member, but does not answer");
    }
  }
  for (const StagedChange& change : plan.staged) {
    const Member* member = newcomer_of(change);
    const NodeFacts* said = member == nullptr ? nullptr : answer_from(answers, member->id);
    if (said == nullptr) continue;
    auto safe = check_newcomer_encrypts(*seams_.view(), *member, said->features, said->settings);
    if (!safe) troubles.push_back(std::move(safe.error().message));
  }
  auto report = plan::report_of(base, plan, facts);
  for (const plan::NodeReport& node : report.nodes) {
    if (node.gained == 0 || !seams_.members.has_bad_disk(node.node)) continue;
    troubles.push_back("node " + to_hex(node.node) +
                       " should receive data, but its disk has failed or hangs; also stage "
                       "`remove` or `replace` for it");
  }
  if (auto lost = kept_writes_problem(plan, answers); !lost.empty()) {
    troubles.push_back(std::move(lost));
  }
  report.problems.insert(report.problems.end(), troubles.begin(), troubles.end());
  return report;
}

/// Returns an error if too few voters are reachable to agree on a new epoch.
Result<void> Planner::check_voters(const FactsByAddress& answers) const {
  const auto away = too_many_away(seams_.epochs.newest()->voters(), answers);
  if (away.empty()) return {};
  return fail(ErrorCode::unavailable, away +
                                          ", so the ring cannot be changed; start them again, or "
                                          "use `force-lineage` if they are lost for good");
}

Result<void> Planner::check(const plan::Plan& plan, const FactsByAddress& answers) const {
  if (auto fine = check_voters(answers); !fine) return fine;
  if (auto fine = check_versions(*seams_.epochs.newest(), plan, answers); !fine) return fine;
  // A majority of the voters must be reachable, both during the change and after it.
  for (const auto& voters : {plan.next.contents().voters, choose_voters(plan.members)}) {
    const auto away = too_many_away(voters, answers);
    if (away.empty()) continue;
    return fail(ErrorCode::refused,
                "after this change, " + away +
                    ", so the ring could not be changed again; start them again, or also stage "
                    "`remove` or `replace --dead` for those that are lost for good");
  }
  for (const StagedChange& change : plan.staged) {
    for (const auto& [address, answer] : answers) {
      if (answer && takes_for_dead(change, answer->node) &&
          !seams_.members.has_bad_disk(answer->node)) {
        return fail(ErrorCode::refused, still_answers(answer->node));
      }
    }
    const auto* member = newcomer_of(change);
    const auto found = member == nullptr ? answers.end() : answers.find(member->address);
    if (found != answers.end() && found->second && found->second->node != member->id) {
      return fail(ErrorCode::refused, "the node at " + member->address +
                                          " is not the one that was staged; stage it again");
    }
    if (found == answers.end() || !found->second) continue;
    // Check again that the new node supports the cluster's features, because a linearizable bucket
    // may have been created since the join was staged.
    auto fine = check_newcomer_knows(plan.next, found->second->features, member->address);
    if (!fine) return fine;
  }
  const auto report = plan::report_of(*seams_.epochs.newest(), plan, {});
  for (const auto& step : report.steps) {
    if (step.not_met == 0) continue;
    return fail(ErrorCode::refused, "reads could miss acknowledged writes at step \"" +
                                        std::string(name(step.step)) + "\"; this cannot be forced");
  }
  return {};
}

void Planner::describe(const FactsByAddress& answers, topology::Answer& out) {
  const auto& plan = current_plan();
  if (!plan) {
    if (!seams_.staging.staged().empty()) out.why_no_plan = plan.error().message;
    return;
  }
  if (has_nothing_to_do(*plan, answers)) return;
  out.plan = *plan;
  out.report = report_on(*plan, answers);
  if (const auto fine = check(*plan, answers); !fine) out.report.why_never = fine.error().message;
}

Result<std::shared_ptr<const Epoch>> Planner::commit(const topology::Commit& order,
                                                     const FactsByAddress& answers) {
  const auto& plan = current_plan();
  if (!plan) return std::unexpected(plan.error());
  if (plan->hash != order.hash) {
    return fail(ErrorCode::refused,
                "the ring or the staged changes differ from this plan; run `plan` again");
  }
  if (has_nothing_to_do(*plan, answers)) {
    return fail(ErrorCode::refused,
                "nothing is staged, and every partition already has the right owners");
  }
  if (auto fine = check(*plan, answers); !fine) {
    return std::unexpected(std::move(fine.error()));
  }
  const auto problems = report_on(*plan, answers).problems;
  if (!problems.empty() && !order.is_forced) {
    std::string why = problems.front();
    for (std::size_t i = 1; i < problems.size(); ++i) why += "; " + problems[i];
    return fail(ErrorCode::refused, why + "; use --force to commit anyway");
  }
  for (const auto& problem : problems) {
    seams_.log.warn("changes", "an operator forced this change although " + problem);
  }
  seams_.log.info("changes", "an operator committed plan " + to_hex(plan->hash));
  return std::make_shared<const Epoch>(plan->next);
}

}  // namespace coterie
