#include "node/transfer/anti_entropy/repair_schedule.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "base/session/limits.h"
#include "base/wire/site_limits.h"
#include "ring/sites.h"

namespace coterie::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration started_within = 2s;
constexpr Duration returned_within = 1s;
constexpr Duration failed_retry = 30s;
constexpr Duration window_pause = 1min;
constexpr Duration marks_pause = 2s;
constexpr Duration check_pause = 1s;

}  // namespace

std::vector<NodeId> other_readers(const Epoch& epoch, PartitionId partition, NodeId self) {
  const auto owners = epoch.readers(partition);
  if (std::ranges::count(owners, self) == 0) return {};
  std::vector<NodeId> out(owners.begin(), owners.end());
  std::erase(out, self);
  return out;
}

void RepairSchedule::set_epoch(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  for (auto& [node, peer] : peers_) {
    peer.shared.clear();
    peer.stable.clear();
  }
  for (const auto partition : epoch_->partitions_held_by(self_)) {
    if (env_.copies.copy(partition) == nullptr) continue;
    for (const auto other : other_readers(*epoch_, partition, self_)) {
      auto& peer = peers_[other];
      if (self_ < other) peer.shared.push_back(partition);
      if (epoch_->stage(partition) == Stage::stable) peer.stable.push_back(partition);
    }
  }
}

void RepairSchedule::set_alive(const std::vector<NodeId>& alive, Instant now) {
  for (auto& [node, peer] : peers_) {
    const bool was_alive =
        std::exchange(peer.is_alive, std::ranges::find(alive, node) != alive.end());
    if (was_alive || !peer.is_alive) continue;
    peer.marks_rest = peer.horizon_due = {};
    peer.alive_since = now;
    const bool is_far = are_apart(*epoch_, self_, node);
    // A node that is often suspected must not put its comparison off for ever.
    if (is_far && peer.reason != RepairReason::scheduled && peer.due > now &&
        peer.due != Instant::max())
      continue;
    const bool is_start = peer.reason == RepairReason::started;
    if (!is_start) peer.reason = RepairReason::returned;
    const Duration within = is_start ? started_within : returned_within;
    peer.due = now + Duration{static_cast<std::int64_t>(
                         env_.random.below(static_cast<std::uint64_t>(within.count())))};
    if (is_far) peer.due += limits::far_comparison_delay;
  }
}

std::vector<NodeId> RepairSchedule::live_peers() const {
  std::vector<NodeId> out;
  for (const auto& [node, peer] : peers_) {
    if (peer.is_alive) out.push_back(node);
  }
  return out;
}

Instant RepairSchedule::note_new_marks(Instant now) {
  const bool were_read = marks_.read_at != Instant::min();
  marks_.due = were_read ? std::max(now, marks_.read_at + marks_pause) : now;
  return marks_.due;
}

Instant RepairSchedule::due() const {
  if (!options_.enabled || is_paused_) return Instant::max();
  Instant out = std::min(marks_.due, env_.unchecked.due());
  for (const auto& [node, peer] : peers_) {
    if (peer.is_alive && !peer.shared.empty()) out = std::min(out, peer.due);
    out = std::min(out, horizon_due(node, peer));
  }
  return out;
}

std::optional<RepairJob> RepairSchedule::next_job(Instant now) {
  if (!options_.enabled || is_paused_) return std::nullopt;
  auto job = scheduled_job(now);
  if (!job) job = checking_job(now);
  return job ? job : horizon_job(now);
}

std::vector<RepairJob> RepairSchedule::marked_jobs(Instant now) {
  if (marks_.due > now || is_paused_) return {};
  marks_.read_at = now;
  marks_.due = Instant::max();
  std::map<NodeId, std::vector<PartitionId>> lacking;
  for (const auto& mark : env_.marks(now)) {
    const auto peer = peers_.find(mark.target);
    // Skip an owner that is away. The marks are read again when that owner comes back.
    if (peer == peers_.end() || !peer->second.is_alive) continue;
    const auto owners = other_readers(*epoch_, mark.partition, self_);
    if (std::ranges::find(owners, mark.target) == owners.end()) continue;
    if (const Instant rest = peer->second.marks_rest; rest > now) {
      marks_.due = std::min(marks_.due, rest);
      continue;
    }
    lacking[mark.target].push_back(mark.partition);
    marks_.due = std::min(marks_.due, now + marks_pause);
  }
  std::vector<RepairJob> out;
  out.reserve(lacking.size());
  for (auto& [other, partitions] : lacking) {
    out.push_back(
        {.reason = RepairReason::marked, .other = other, .partitions = std::move(partitions)});
  }
  return out;
}

std::optional<RepairJob> RepairSchedule::scheduled_job(Instant now) {
  for (auto& [node, peer] : peers_) {
    if (!peer.is_alive || peer.shared.empty() || peer.due > now) continue;
    if (peer.reason == RepairReason::scheduled && !is_in_window()) {
      peer.due = now + jittered(window_pause);
      continue;
    }
    peer.due = Instant::max();
    return RepairJob{.reason = std::exchange(peer.reason, RepairReason::scheduled),
                     .other = node,
                     .partitions = peer.shared};
  }
  return std::nullopt;
}

/// Returns a comparison for the unchecked copies. The other owner is drawn at random, so that one
/// that always fails does not hold up the others.
std::optional<RepairJob> RepairSchedule::checking_job(Instant now) {
  if (env_.unchecked.due() > now) return std::nullopt;
  std::map<NodeId, std::vector<PartitionId>> possible;
  for (const auto& [partition, other, since] : env_.unchecked.wanted()) {
    const auto peer = peers_.find(other);
    if (peer == peers_.end() || !peer->second.is_alive || env_.is_refilling(partition)) continue;
    const bool waits_for_hints =
        env_.unchecked.has_backlog() && are_apart(*epoch_, self_, other) &&
        now < std::max(since, peer->second.alive_since) + limits::far_comparison_delay;
    if (!waits_for_hints) possible[other].push_back(partition);
  }
  if (possible.empty()) {
    env_.unchecked.rest_until(now + check_pause);
    return std::nullopt;
  }
  const auto drawn =
      std::next(possible.begin(), static_cast<std::ptrdiff_t>(env_.random.below(possible.size())));
  return RepairJob{.reason = RepairReason::unchecked,
                   .other = drawn->first,
                   .partitions = std::move(drawn->second)};
}

/// Returns when the next comparison with the peer is due for the sake of sessions.
Instant RepairSchedule::horizon_due(NodeId node, const Peer& peer) const {
  const replica::Horizons* horizons = env_.copies.horizons();
  if (horizons == nullptr || !peer.is_alive || peer.stable.empty() ||
      !horizons->is_wanted(env_.clock.now())) {
    return Instant::max();
  }
  // After a cut, hints go first, so that records do not cross the link twice.
  const bool waits_for_hints = env_.unchecked.has_backlog() && are_apart(*epoch_, self_, node);
  return std::max(peer.horizon_due,
                  waits_for_hints ? peer.alive_since + limits::far_comparison_delay : Instant());
}

std::optional<RepairJob> RepairSchedule::horizon_job(Instant now) {
  const auto due_of = [this](const auto& peer) { return horizon_due(peer.first, peer.second); };
  const auto next = std::ranges::min_element(peers_, {}, due_of);
  if (next == peers_.end() || due_of(*next) > now) return std::nullopt;
  return RepairJob{
      .reason = RepairReason::sessions, .other = next->first, .partitions = next->second.stable};
}

void RepairSchedule::note_end(const RepairJob& job, const Outcome& outcome, Instant now) {
  if (job.reason == RepairReason::unchecked && outcome.made_equal < job.partitions.size()) {
    env_.unchecked.rest_until(now + std::clamp(outcome.took, check_pause, failed_retry));
  }
  const auto found = peers_.find(job.other);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  if (const bool was_scheduled = peer.due == Instant::max(); was_scheduled) {
    const Duration interval = options_.interval;
    peer.due = now + jittered(outcome.has_failed ? std::min(failed_retry, interval) : interval);
  }
  if (job.reason == RepairReason::marked) {
    peer.marks_rest = now + std::clamp(outcome.took, marks_pause, failed_retry);
  }
  if (job.reason == RepairReason::sessions) {
    peer.horizon_due = now + std::clamp<Duration>(2 * outcome.took, limits::horizon_rest_least,
                                                  limits::horizon_rest_most);
  }
}

bool RepairSchedule::is_in_window() const {
  if (options_.from_hour == options_.to_hour) return true;
  const auto since = std::chrono::floor<std::chrono::hours>(env_.clock.wall_now());
  const auto hour = static_cast<std::uint32_t>(since.time_since_epoch().count() % 24);
  if (options_.from_hour < options_.to_hour) {
    return hour >= options_.from_hour && hour < options_.to_hour;
  }
  return hour >= options_.from_hour || hour < options_.to_hour;
}

/// Returns the interval with up to 10 percent of random jitter. Without jitter, nodes that started
/// together would always run their comparisons at the same time.
Duration RepairSchedule::jittered(Duration interval) {
  const double factor = 0.9 + 0.2 * env_.random.unit();
  return Duration{static_cast<std::int64_t>(static_cast<double>(interval.count()) * factor)};
}

}  // namespace coterie::transfer
