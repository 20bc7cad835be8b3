#include "node/control/recovery/fence_requests.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "base/backoff.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

/// Copies are refilled one after the other. Those that are done wait this long for the others, so
/// that one fence serves many.
constexpr auto fence_refill_patience = std::chrono::minutes(2);
/// The pause after a proposal doubles each time, so that a failing disk causes no flood of epochs.
constexpr Backoff fence_backoff{std::chrono::seconds(2), std::chrono::seconds(64)};
/// After this long without a proposal, the pause begins at its least again.
constexpr auto fence_calm = std::chrono::minutes(2);

}  // namespace

void FenceRequests::look(const WeakCopies& copies) {
  const Epoch& epoch = *seams_.members.epoch();
  // A report from an older epoch may name copies that have had their fence.
  if (copies.epoch != epoch.number()) return;
  auto partitions = copies.without_votes;
  for (const PartitionId partition : copies.catching_up) std::erase(partitions, partition);
  if (partitions.empty()) {
    needed_since_.reset();
    return set_obstacle(std::nullopt);
  }
  const Instant now = seams_.clock.now();
  if (!needed_since_) needed_since_ = now;
  set_obstacle(lack_of_voters());
  const bool waits_for_more =
      !copies.unsure.empty() && now < *needed_since_ + fence_refill_patience;
  if (obstacle_ || waits_for_more || now < not_before_ || seams_.decisions.is_busy()) return;

  // A partition that is changing gets a new configuration with its next stage. Without a majority
  // of live owners, a fence would neither help nor end.
  const auto alive = seams_.members.alive();
  const auto is_alive = [&alive](NodeId node) { return std::ranges::count(alive, node) != 0; };
  std::erase_if(partitions, [&](PartitionId partition) {
    const auto owners = epoch.owners(partition);
    return epoch.stage(partition) != Stage::stable ||
           2 * std::ranges::count_if(owners, is_alive) <= std::ssize(owners);
  });
  if (!partitions.empty()) propose(partitions);
}

std::optional<std::string> FenceRequests::lack_of_voters() const {
  const auto voters = seams_.members.epoch()->voters();
  const NodeId self = seams_.members.self();
  const auto may_vote = seams_.voting.may_vote();
  const auto is_able = [&](NodeId voter) { return voter != self || may_vote.has_value(); };
  if (2 * std::ranges::count_if(voters, is_able) <= std::ssize(voters)) {
    return may_vote.error().message;
  }
  const auto answering = std::ranges::count_if(
      voters, [&](NodeId voter) { return is_able(voter) && seams_.members.is_heard(voter); });
  if (2 * answering > std::ssize(voters)) return std::nullopt;
  return "too few voters can decide an epoch; start the nodes that are away";
}

void FenceRequests::set_obstacle(std::optional<std::string> obstacle) {
  if (obstacle) obstacle->insert(0, "the fence that lets its copies vote again cannot begin: ");
  if (obstacle && obstacle != obstacle_) seams_.log.warn("changes", "this node: " + *obstacle);
  obstacle_ = std::move(obstacle);
}

void FenceRequests::propose(const std::vector<PartitionId>& partitions) {
  const Instant now = seams_.clock.now();
  if (now > not_before_ + fence_calm) recent_ = 0;
  not_before_ = now + fence_backoff.doubled(recent_++);

  const Epoch& epoch = *seams_.members.epoch();
  std::vector<Handover> handovers;
  for (const PartitionId partition : partitions) {
    const auto owners = epoch.owners(partition);
    handovers.push_back({.partition = partition, .new_owners = {owners.begin(), owners.end()}});
  }
  EpochContents next = transition::following(epoch);
  const auto opened = transition::open_change(next, std::move(handovers), {});
  auto made = opened ? Epoch::make(std::move(next)) : std::unexpected(opened.error());
  if (!made) return seams_.log.warn("changes", made.error().message);
  seams_.log.info("changes", "this node asks for a fence, so that its copies of " +
                                 std::to_string(partitions.size()) +
                                 " partitions vote in linearizable buckets again");
  seams_.decisions.propose(
      std::make_shared<const Epoch>(*std::move(made)), [this](const Result<void>& decided) {
        if (decided) return needed_since_.reset();
        seams_.log.info("changes", "the fence has not begun, and this node tries again: " +
                                       decided.error().message);
      });
}

}  // namespace coterie
