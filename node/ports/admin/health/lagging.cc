#include "node/ports/admin/health/lagging.h"

#include <algorithm>

#include "node/ports/admin/api/upkeep_admin.h"
#include "node/ports/admin/health/facts.h"

namespace coterie::admin {
namespace {

/// Missed writes usually reach an owner within this time. If it takes longer, something may be
/// wrong.
constexpr auto soon = std::chrono::seconds(30);

std::chrono::seconds since(WallTime when, WallTime now) {
  return std::max(std::chrono::seconds(0),
                  std::chrono::duration_cast<std::chrono::seconds>(now - when));
}

std::string count_of(std::uint64_t count, const std::string& thing) {
  return std::to_string(count) + " " + thing + (count == 1 ? "" : "s");
}

}  // namespace

Lagging lagging_of(const NodeStatus& status) {
  const bool is_paused = anti_entropy_of(status.shards).is_paused;
  Lagging out{.is_comparing = status.config.anti_entropy.enabled && !is_paused};
  WallTime now{};
  for (const auto& shard : status.shards) now = std::max(now, shard.wall);
  const auto handoff = handoff_of(status.shards);
  for (const auto& target : handoff.targets) {
    // An unreachable owner is already reported as a separate problem. It gets the missed writes
    // when it comes back.
    if (target.state == transfer::HandoffStatus::State::away) continue;
    out.owners.push_back({.node = target.target,
                          .writes = target.hints,
                          .oldest = since(target.oldest, now),
                          .why = target.why});
  }
  out.partitions = handoff.marked_partitions;
  if (out.partitions > 0) out.since = since(handoff.marked_since, now);
  return out;
}

void judge_lagging(const Facts& facts, std::vector<Problem>& out) {
  const auto& lagging = facts.lagging;
  const std::string who = "node " + short_name(facts.self);
  for (const auto& owner : lagging.owners) {
    const bool is_late = owner.oldest >= soon;
    std::string text = who + " keeps " + count_of(owner.writes, "write") + " that node " +
                       short_name(owner.node) + " missed";
    text +=
        owner.why.empty() ? "; it is sending them now" : "; it cannot send them yet: " + owner.why;
    if (is_late) text += "; `cluster-admin handoff` shows more";
    out.push_back({is_late ? Level::degraded : Level::ok, "writes_missed", text, facts.self});
  }
  if (lagging.partitions == 0) return;
  const bool is_late = lagging.since >= soon || !lagging.is_comparing;
  std::string text = who + ": copies of " + count_of(lagging.partitions, "partition") +
                     " may differ from those of other owners";
  if (!lagging.is_comparing) {
    text += ", and anti-entropy is off or paused; run `cluster-admin repair`";
  } else if (is_late) {
    text +=
        ", and could not be compared yet; start the nodes that are away, or check the slow ones "
        "(`cluster-admin handoff` shows more)";
  } else {
    text += "; they are being compared";
  }
  out.push_back({is_late ? Level::degraded : Level::ok, "copies_may_differ", text, facts.self});
}

}  // namespace coterie::admin
