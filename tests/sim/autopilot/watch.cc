#include "tests/sim/autopilot/watch.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <numeric>
#include <set>
#include <span>
#include <vector>

namespace coterie::sim {
namespace {

using autopilot::ActionKind;

constexpr Duration look_interval = 100ms;
/// Nodes count absences in whole seconds.
constexpr Duration rounding = 1s;
/// Gossip declares a silent node dead within this time.
constexpr Duration detection_most = 12s;
/// A storm may set most clocks wrong by up to an hour.
constexpr Duration clock_error_most = 1h + 5min;
/// The watch knows only the bytes of the AimedLoad. The other clients' data may weigh this much.
constexpr double other_data = 0.2;

std::size_t zones_among(const Epoch& epoch, std::span<const NodeId> owners) {
  std::set<std::string> zones;
  for (const NodeId owner : owners) zones.insert(epoch.member(owner)->whole_zone());
  return zones.size();
}

bool changes_anything(const Epoch& before, const Change& change) {
  return std::ranges::any_of(change.handovers, [&before](const Handover& handover) {
    return !std::ranges::equal(handover.new_owners, before.owners(handover.partition));
  });
}

}  // namespace

void AutopilotWatch::start() {
  judged_ = scene_.epoch().number().number;
  look();
}

void AutopilotWatch::look() {
  for (; judged_ < scene_.epoch().number().number; ++judged_) {
    const Epoch* before = scene_.epoch(judged_);
    const Epoch* after = scene_.epoch(judged_ + 1);
    if (before != nullptr && after != nullptr) judge(*before, *after);
  }
  presence_.look(scene_.epoch());
  scene_.later(look_interval, [this] { look(); });
}

void AutopilotWatch::complain(const char* rule, const std::string& story) {
  scene_.report(Violation{rule, "in epoch " + std::to_string(judged_ + 1) + " at " +
                                    seconds_text(scene_.now()) + ", " + story});
}

void AutopilotWatch::judge(const Epoch& before, const Epoch& after) {
  const std::uint64_t number = after.number().number;
  const auto change = std::ranges::find(after.changes(), number, &Change::id);
  const bool opens = change != after.changes().end() && changes_anything(before, *change);
  const autopilot::Action* action = after.autopilot().opener_of(number);
  if (action == nullptr) {
    const auto has_proposed = [number](const auto& node) { return node->has_proposed(number); };
    if (!opens || std::ranges::any_of(scene_.cluster.nodes(), has_proposed)) return;
    return complain("each action is recorded", "a change begins that nobody has asked for");
  }
  const std::string kind(name(action->kind));
  ++scene_.tally["autopilot: " + kind];
  if (scene_.recipe.policy.is_dry_run) complain("a dry run changes nothing", "there is a " + kind);
  const WallTime truth = SimClock(scene_.cluster.world(), NodeIndex{0}).wall_now();
  if (std::chrono::abs(action->at - truth) > clock_error_most) {
    complain("actions have the true time", "the " + kind + " has the time of a wrong clock");
  }
  if (!opens) return;
  if (works.upgraded != nullptr) complain("an upgrade is left alone", "there is a " + kind);
  if (works.staged != nullptr && change->removed.empty()) {
    complain("staged changes are left alone", "a " + kind + " overtakes them");
  }
  for (const NodeId removed : change->removed) judge_removal(before, removed);
  judge_zones(before, after, *change);
  judge_budget(before, *change, action->kind);
  if (change->removed.empty() && action->kind != ActionKind::join) judge_swings(before, *change);
}

void AutopilotWatch::judge_removal(const Epoch& before, NodeId removed) {
  const SimNode* node = scene_.cluster.find(removed);
  if (node == nullptr) return;
  const std::string what = node->name() + " is removed";
  const Instant now = scene_.now();
  const Duration limit = scene_.recipe.policy.replace_after;
  if (node == works.drained) complain("drained nodes are left alone", what);
  if (node == works.staged) complain("staged changes are left alone", what);
  if (const auto there = presence_.of(*node).there_at; there && now - *there < limit - rounding) {
    complain("only the dead are removed", what + ", but it was there at " + seconds_text(*there));
  }
  if (before.partitions_of(removed).empty()) return;
  for (const Member& member : before.members()) {
    const SimNode* other = scene_.cluster.find(member.id);
    if (other == nullptr || other == node) continue;
    if (!member.is_witness && before.partitions_of(member.id).empty()) continue;
    const Presence::Record record = presence_.of(*other);
    if (!record.away_at) continue;
    // A node that returns gives the others as much time as it was missed.
    const Duration grace = std::min(record.away_for - detection_most, limit) - rounding;
    if (now - *record.away_at > std::max(grace, 2 * look_interval)) continue;
    complain("nobody is removed in an outage",
             what + ", but " + other->name() + " was away at " + seconds_text(*record.away_at));
  }
}

void AutopilotWatch::judge_zones(const Epoch& before, const Epoch& after, const Change& change) {
  for (const Handover& handover : change.handovers) {
    const auto had = zones_among(before, before.owners(handover.partition));
    if (zones_among(after, handover.new_owners) >= had) continue;
    complain("copies stay in their zones",
             "partition " + std::to_string(handover.partition.value) + " gets fewer zones");
  }
}

void AutopilotWatch::judge_swings(const Epoch& before, const Change& change) {
  const Instant now = scene_.now();
  const Duration rest = 6 * scene_.recipe.policy.patience - 2 * rounding;
  for (const Handover& handover : change.handovers) {
    const std::string what = "partition " + std::to_string(handover.partition.value);
    if (!gained_in(before, handover).empty()) {
      if (moved_at_.try_emplace(handover.partition, now).second) continue;
      complain("nothing swings", what + " moves for the second time in a day");
    } else {
      const auto [last, is_first] = reordered_at_.try_emplace(handover.partition, now);
      const Instant then = std::exchange(last->second, now);
      // If most clocks jump, the cluster cannot tell seconds from minutes.
      if (is_first || now - then >= rest || scene_.history.has_wrong_clocks) continue;
      complain("nothing swings", what + " was already reordered at " + seconds_text(then));
    }
  }
}

void AutopilotWatch::judge_budget(const Epoch& before, const Change& change, ActionKind kind) {
  const auto bytes = load_.written_bytes();
  std::uint64_t moving = 0;
  for (const Handover& handover : change.handovers) {
    moving += bytes[handover.partition.value] * gained_in(before, handover).size();
  }
  const std::uint64_t all = std::reduce(bytes.begin(), bytes.end()) * before.replicas();
  const double share = static_cast<double>(moving) / static_cast<double>(all);
  const double limit = scene_.recipe.policy.percent_per_day / 100.0 * (1 + other_data);
  const auto spend = [&](double& sum, double most, const char* what) {
    sum += share;
    if (sum <= most || moving == 0) return;
    complain("the budget of a day holds",
             what + (" moved " + std::to_string(std::lround(sum * 100))) + "% of the data");
  };
  if (!change.removed.empty()) {
    moved_ += share;
    return spend(healed_, limit, "healing");
  }
  spend(moved_, limit, "all actions");
  if (kind == ActionKind::balance) spend(balanced_, limit / 4, "balancing");
}

}  // namespace coterie::sim
