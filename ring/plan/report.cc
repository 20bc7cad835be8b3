#include "ring/plan/report.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <string_view>
#include <utility>

#include "ring/plan/members.h"
#include "ring/plan/under_way.h"
#include "ring/sites.h"
#include "ring/transition/entries.h"
#include "ring/transition/sources.h"

namespace coterie::plan {
namespace {

using Owners = std::span<const NodeId>;

bool has(Owners nodes, NodeId node) {
  return std::ranges::count(nodes, node) != 0;
}

/// Returns the number of partitions whose owners could be spread over more zones than they are.
std::uint32_t zones_violated(const std::vector<SitePart>& parts) {
  std::set<std::size_t> violated;
  for (const SitePart& part : parts) {
    std::map<NodeId, std::string_view> zone_of;
    std::set<std::string_view> zones;
    for (const PlacementNode& node : part.nodes) {
      zone_of[node.id] = node.zone;
      zones.insert(node.zone);
    }
    const auto wanted = std::min<std::size_t>(part.replicas, zones.size());
    for (std::size_t first = 0; first < part.owners.size(); first += part.replicas) {
      std::set<std::string_view> had;
      for (const NodeId owner : Owners(part.owners).subspan(first, part.replicas)) {
        had.insert(zone_of.at(owner));
      }
      if (had.size() < wanted) violated.insert(first / part.replicas);
    }
  }
  return static_cast<std::uint32_t>(violated.size());
}

std::string trouble_of(const StepQuorums& step) {
  std::string out;
  const auto add = [&out](std::uint32_t partitions, const char* what) {
    if (partitions == 0) return;
    out += (out.empty() ? "" : ", ") + std::string(what) + ": " + std::to_string(partitions);
  };
  add(step.without_writes, "without enough live owners for a write");
  add(step.without_reads, "without enough live owners for a read");
  add(step.not_met, "in which reads can miss acknowledged writes");
  return out;
}

/// Builds the report on a planned change, one section at a time.
class Reporter {
 public:
  Reporter(const Epoch& base, const Plan& plan, const PlanFacts& facts)
      : base_(base),
        plan_(plan),
        facts_(facts),
        owners_(owners_when_ended(base)),
        members_(target_members(base, {})),
        lost_(removed_nodes(plan.staged)) {
    std::ranges::copy(already_removed(base), std::back_inserter(lost_));
    lost_.insert(lost_.end(), facts.unreachable.begin(), facts.unreachable.end());
  }

  PlanReport report() {
    const auto before = split_by_site(members_, {owners_, base_.replicas(), base_.sites()});
    const auto after = split_by_site(
        plan_.members, {plan_.owners, plan_.next.new_replicas(), plan_.next.new_sites()});
    list_nodes();
    share_fairly(before, base_.replicas(), &NodeReport::fair_before);
    share_fairly(after, plan_.next.new_replicas(), &NodeReport::fair_after);
    for (const Handover& handover : plan_.handovers) count_handover(handover.partition);
    for (const Change& change : base_.changes()) count_room(change);
    settle_nodes();
    for (const auto& [between, pair] : pairs_) {
      out_.pairs.push_back(pair);
      out_.bytes += pair.bytes;
      const bool crosses = nodes_.at(pair.source).site != nodes_.at(pair.new_owner).site;
      if (crosses) out_.bytes_between_sites += pair.bytes;
    }
    for (const auto& [id, node] : nodes_) out_.nodes.push_back(node);
    out_.changing = static_cast<std::uint32_t>(plan_.handovers.size());
    out_.zones_violated_before = zones_violated(before);
    out_.zones_violated_after = zones_violated(after);
    out_.fullest_before = fullest_node(members_, owners_, base_.replicas(), base_.sites());
    out_.fullest_after = fullest_node(plan_.members, plan_.owners, plan_.next.new_replicas(),
                                      plan_.next.new_sites());
    out_.steps = quorum_steps(plan_, lost_, facts_.unsure, facts_.without_votes);
    estimate_time();
    compare_tolerance();
    list_problems();
    count_full_disks();
    return std::move(out_);
  }

 private:
  void list_nodes() {
    for (const auto* members : {&std::as_const(members_), &plan_.members}) {
      for (const Member& member : *members) {
        NodeReport& node = nodes_[member.id];
        node.zone = member.zone;
        node.site = member.site;
        node.is_witness = member.is_witness;
      }
    }
    for (const NodeId owner : owners_) ++nodes_.at(owner).partitions_before;
    for (const NodeId owner : plan_.owners) ++nodes_.at(owner).partitions_after;
  }

  void share_fairly(const std::vector<SitePart>& parts, std::uint32_t replicas,
                    double NodeReport::*fair) {
    for (const SitePart& part : parts) {
      double weight = 0;
      for (const PlacementNode& node : part.nodes) weight += node.weight;
      const double of_site = static_cast<double>(part.replicas) / replicas;
      for (const auto& node : part.nodes) nodes_.at(node.id).*fair = node.weight / weight * of_site;
    }
  }

  void count_handover(PartitionId partition) {
    const auto configuration = plan_.next.at(partition);
    const auto arriving = transition::gained(configuration);
    if (arriving.empty() && !configuration.is_resizing()) ++out_.reordered;
    for (const NodeId owner : configuration.old_owners) {
      if (!has(configuration.new_owners, owner)) ++nodes_.at(owner).lost;
    }
    for (const NodeId owner : arriving) {
      NodeReport& node = nodes_.at(owner);
      ++node.gained;
      node.needs.data_bytes += bytes_of(partition);
    }
    for (const NodeId owner : transition::receivers(configuration)) {
      count_sources(configuration, owner, partition);
    }
  }

  /// Adds the copies that an earlier `change` is still streaming to the disk space that their
  /// receivers need. Skips nodes that gain no partitions in this plan.
  void count_room(const Change& change) {
    if (change.stage != Stage::open) return;
    for (const Handover& handover : change.handovers) {
      for (const NodeId owner : transition::gained(base_.at(handover.partition))) {
        const auto node = nodes_.find(owner);
        if (node != nodes_.end() && node->second.gained > 0)
          node->second.needs.data_bytes += bytes_of(handover.partition);
      }
    }
  }

  /// Counts the nodes that stream the partition to a new owner. Normally the only source is the
  /// owner being replaced. If that owner has failed, or in a resize, several other owners must send
  /// their copies.
  void count_sources(const transition::Configuration& configuration, NodeId new_owner,
                     PartitionId partition) {
    const auto smallest = transition::smallest_quorums(base_);
    std::vector<NodeId> asked;
    if (has(configuration.old_owners, new_owner)) asked.push_back(new_owner);
    if (const auto first = transition::first_source(configuration, new_owner))
      asked.push_back(*first);
    std::vector<NodeId> sources;
    const auto is_useful = [&](NodeId owner) {
      return !has(lost_, owner) && !has(sources, owner) &&
             !is_marked(facts_.unsure, owner, partition, base_.partitions());
    };
    while (!transition::is_covered(configuration, new_owner, sources, {}, smallest)) {
      auto order = transition::sources_in_order(configuration, new_owner, sources, lost_);
      order.insert(order.begin(), asked.begin(), asked.end());
      const auto next = std::ranges::find_if(order, is_useful);
      if (next == order.end()) break;
      sources.push_back(*next);
    }
    if (!transition::is_covered(configuration, new_owner, sources, {}, smallest))
      ++out_.without_source;
    std::erase(sources, new_owner);
    for (const NodeId source : sources) {
      PairReport& pair = pairs_[{source, new_owner}];
      pair.source = source;
      pair.new_owner = new_owner;
      ++pair.partitions;
      // A further source sends only what differs, and so does any source of an owner that stays.
      if (source != sources.front() || has(configuration.old_owners, new_owner)) continue;
      pair.bytes += bytes_of(partition);
      bytes_into_[new_owner] += bytes_of(partition);
    }
  }

  void settle_nodes() {
    const auto copies = static_cast<double>(plan_.owners.size());
    for (auto& [id, node] : nodes_) {
      node.node = id;
      node.share_before = node.partitions_before / static_cast<double>(owners_.size());
      node.share_after = node.partitions_after / copies;
      const auto shards = facts_.shards.find(id);
      node.needs =
          disk_need(node.needs.data_bytes, shards == facts_.shards.end() ? 0 : shards->second,
                    base_.member(id) != nullptr);
      const auto room = facts_.free_bytes.find(id);
      if (room != facts_.free_bytes.end()) node.bytes_free = room->second;
      const auto held = facts_.held_bytes.find(id);
      if (held != facts_.held_bytes.end()) node.bytes_held = held->second;
    }
  }

  /// Computes how many node and zone failures the cluster tolerates before and after the change.
  /// Copies that are unsure or do not vote affect only the first result, because they recover by
  /// themselves.
  void compare_tolerance() {
    const auto after = [this](Owners lost) {
      return tolerance_of(plan_.next, plan_.members, plan_.owners, lost, {}, {},
                          plan_.next.new_sites());
    };
    const MarkedCopies& weak =
        facts_.without_writes.empty() ? facts_.unsure : facts_.without_writes;
    out_.may_fail_before =
        tolerance_of(base_, members_, owners_, lost_, weak, facts_.without_votes, base_.sites());
    out_.may_fail_after = after(lost_);
    const Tolerance before_whole =
        tolerance_of(base_, members_, owners_, {}, {}, {}, base_.sites());
    out_.warnings = tolerance_warnings({.before = out_.may_fail_before,
                                        .after = out_.may_fail_after,
                                        .before_whole = before_whole,
                                        .after_whole = after({})});
    const bool gets_second_site = base_.sites().size() <= 1 && plan_.next.new_sites().size() > 1;
    if (gets_second_site && std::ranges::any_of(base_.buckets(), &Bucket::is_local)) {
      out_.warnings.emplace_back(
          "After this change, clients of buckets with a local quorum must name their site; clients "
          "of older releases cannot use these buckets");
    }
    for (const auto& [node, marks] : facts_.without_votes) {
      if (has(lost_, node)) continue;
      out_.warnings.push_back("Copies at node " + short_name(node) +
                              " do not vote in linearizable buckets yet; stop no node until "
                              "`cluster-admin status` says that one may fail");
    }
  }

  void estimate_time() {
    if (facts_.partition_bytes.empty()) return;
    std::uint64_t most = 0;
    for (const auto& [node, bytes] : bytes_into_) most = std::max(most, bytes);
    const auto seconds = [most](std::uint64_t rate) {
      return rate == 0 ? std::nullopt
                       : std::optional(static_cast<double>(most) / static_cast<double>(rate));
    };
    out_.seconds_least = seconds(facts_.bytes_a_second_most);
    out_.seconds = seconds(facts_.bytes_a_second);
    // The estimated duration must not be shorter than the rate limit allows. An operator may have
    // lowered the limit after the transfer rate was measured.
    if (out_.seconds) out_.seconds = std::max(out_.seconds, out_.seconds_least);
    // Beside clients, streams get only a part of the time. The stages of a change take time, too.
    constexpr double beside_clients = 4;
    constexpr double stages_seconds = 5;
    if (!out_.seconds_least) return;
    // A rate above the default one may be more than the machines can do.
    const double likely = out_.seconds ? 0 : seconds(limits::stream_rate_bytes).value_or(0);
    out_.seconds_most =
        stages_seconds + std::max(beside_clients * std::max(*out_.seconds_least, likely),
                                  2 * out_.seconds.value_or(0));
  }

  void list_problems() {
    for (const NodeReport& node : out_.nodes) {
      if (node.has_room()) continue;
      out_.problems.push_back("node " + to_hex(node.node) + " needs " +
                              std::to_string(node.needs.bytes()) + " bytes of disk (" +
                              std::to_string(node.needs.data_bytes) + " for data, " +
                              std::to_string(node.needs.log_bytes) + " for its log, " +
                              std::to_string(node.needs.spare_bytes) +
                              " in reserve), but only has " + std::to_string(*node.bytes_free));
    }
    // Report each quorum problem only once, with a list of the steps at which it occurs.
    std::map<std::string, std::string> steps_with;
    for (const StepQuorums& step : out_.steps) {
      if (step.holds()) continue;
      auto& steps = steps_with[trouble_of(step)];
      steps += (steps.empty() ? "\"" : ", \"") + std::string(name(step.step)) + "\"";
    }
    for (const auto& [trouble, steps] : steps_with) {
      out_.problems.push_back(("partitions " + trouble).append(" (at: ").append(steps).append(")"));
    }
    if (out_.without_source != 0) {
      out_.problems.push_back(std::to_string(out_.without_source) +
                              " new copies have too few live owners to copy from; writes that only "
                              "the dead nodes acknowledged would be lost");
    }
  }

  /// New nodes are the cure for full disks. So a plan may begin while full disks refuse writes, but
  /// it must not make that worse.
  void count_full_disks() {
    if (facts_.without_writes.empty() || facts_.without_writes == facts_.unsure) return;
    const auto steps = quorum_steps(plan_, lost_, facts_.without_writes, facts_.without_votes);
    std::uint32_t most = 0;
    for (std::size_t i = 0; i < steps.size(); ++i) {
      StepQuorums& step = out_.steps[i];
      step.may_fail = steps[i].may_fail;
      step.sites_that_may_fail = steps[i].sites_that_may_fail;
      if (steps[i].without_writes > step.without_writes)
        most = std::max(most, steps[i].without_writes);
    }
    if (most <= steps.front().without_writes) return;
    out_.problems.push_back(std::to_string(most - steps.front().without_writes) +
                            " more partitions would refuse writes, because too many of their "
                            "owners have full disks; free disk space, or join nodes first");
  }

  [[nodiscard]] std::uint64_t bytes_of(PartitionId partition) const {
    return partition.value < facts_.partition_bytes.size() ? facts_.partition_bytes[partition.value]
                                                           : 0;
  }

  const Epoch& base_;
  const Plan& plan_;
  const PlanFacts& facts_;
  std::vector<NodeId> owners_;   // the owners after all changes in progress have ended
  std::vector<Member> members_;  // the members after all changes in progress have ended
  std::vector<NodeId> lost_;
  std::map<NodeId, NodeReport> nodes_;
  std::map<std::pair<NodeId, NodeId>, PairReport> pairs_;
  std::map<NodeId, std::uint64_t> bytes_into_;  // the number of bytes to stream to each node
  PlanReport out_;
};

}  // namespace

bool PlanReport::has_quorums() const {
  return std::ranges::all_of(steps, &StepQuorums::holds);
}

PlanReport report_of(const Epoch& base, const Plan& plan, const PlanFacts& facts) {
  return Reporter(base, plan, facts).report();
}

}  // namespace coterie::plan
