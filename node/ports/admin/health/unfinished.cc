#include "node/ports/admin/health/unfinished.h"

#include <algorithm>
#include <set>

#include "base/wire/upgrade_hold.h"
#include "node/common/features.h"
#include "node/ports/admin/api/upkeep_admin.h"
#include "node/ports/admin/health/facts.h"

namespace coterie::admin {
namespace {

/// A node cannot tell whether the command that restores still runs, so the text covers both cases.
void judge_restore(const Epoch& epoch, std::vector<Problem>& out) {
  std::vector<std::string> staging;
  for (const Bucket& bucket : epoch.buckets()) {
    if (bucket.is_staging()) staging.push_back(bucket.name);
  }
  if (staging.empty()) return;
  std::string text =
      "a restore has not finished, so clients do not see its data; unless `cluster-admin restore` "
      "still runs, it was interrupted: run it again, or give it up with `cluster-admin bucket "
      "delete \"" +
      staging.front() + "\"`";
  if (staging.size() > 1) text += " (one of " + std::to_string(staging.size()) + " such buckets)";
  out.push_back({Level::degraded, "restore_unfinished", text, {}});
}

void judge_ring_changes(const Epoch& epoch, std::vector<Problem>& out) {
  for (const Change& change : epoch.changes()) {
    if (!change.is_paused) continue;
    const std::string id = std::to_string(change.id);
    std::string text = "change " + id + " of the ring is paused; continue it with ";
    text += "`cluster-admin resume " + id + "`, ";
    text += "or give it up with `cluster-admin abort " + id + "`";
    out.push_back({Level::ok, "change_paused", text, {}});
  }
  if (!epoch.changes().empty() || epoch.members().size() > epoch.partitions()) return;
  const std::set<NodeId> owners(epoch.contents().owners.begin(), epoch.contents().owners.end());
  const autopilot::State& pilot = epoch.autopilot();
  const bool is_repeated = pilot.policy.joins && !pilot.policy.is_dry_run &&
                           !pilot.actions.empty() &&
                           pilot.actions.back().kind == autopilot::ActionKind::abort;
  const char* advice = is_repeated ? "the autopilot repeats the join when all members answer"
                                   : "give it its share with `cluster-admin plan` and `commit`";
  for (const Member& member : epoch.members()) {
    if (member.is_witness || owners.contains(member.id)) continue;
    out.push_back({Level::ok,
                   "member_without_data",
                   "node " + short_name(member.id) +
                       " is a member but owns no partition, as after an aborted join; " + advice +
                       (is_repeated ? "; or" : ", or") + " take it out with `cluster-admin leave " +
                       short_name(member.id) + "`",
                   {}});
  }
}

void judge_held_upgrade(const Facts& facts, std::vector<Problem>& out) {
  if (facts.view == nullptr) return;
  for (const Member& member : facts.epoch->members()) {
    const PeerView* peer = facts.view->peer(member.id);
    const wire::Release* held = peer == nullptr ? nullptr : wire::held_release(peer->meta.features);
    if (held == nullptr) continue;
    const std::string used = used_beyond(facts.epoch->contents(), held->features());
    std::string text = "node " + short_name(member.id) + " holds the upgrade at ";
    text.append(held->version);
    text += used.empty() ? ", so that you can go back"
                         : ", but that release cannot run here, because the cluster has " + used;
    text += "; to finish the upgrade, remove cluster.hold_upgrade there and restart it";
    out.push_back({used.empty() ? Level::ok : Level::degraded, "upgrade_held", text, member.id});
  }
}

/// Returns what holds the first held stream of a change, or an empty string if none is held.
std::string stream_obstacle(const NodeStatus& status, std::uint64_t change) {
  for (const ShardStatus& shard : status.shards) {
    for (const transfer::StreamStatus& stream : shard.streams.streams) {
      if (stream.change == change && stream.phase == transfer::StreamStatus::Phase::held) {
        return stream.why;
      }
    }
  }
  return "";
}

void describe_stalled_changes(const NodeStatus& status, Unfinished& out) {
  for (const ChangeProgress& change : status.changes) {
    if (!change.is_stalled || change.is_paused || change.missing.empty()) continue;
    const std::string which = "change " + std::to_string(change.change) + " of the ring";
    std::string& text = out.waiting_changes.emplace_back(which + " waits because ");
    for (const std::string& reason : change.missing) text.append(reason).append("; ");
    text += "`cluster-admin transfers` shows more";
    const std::string why = stream_obstacle(status, change.change);
    if (!why.empty()) out.held_streams.emplace_back(which).append(" (").append(why).append(")");
  }
}

void judge_waits(const Facts& facts, std::vector<Problem>& out) {
  const std::string who = "node " + short_name(facts.self);
  for (const std::string& text : facts.unfinished.waiting_changes) {
    out.push_back({Level::ok, "change_waits", text, {}});
  }
  for (const std::string& change : facts.unfinished.held_streams) {
    out.push_back({Level::ok, "stream_held",
                   std::string(who).append(" waits for data in ").append(change), facts.self});
  }
  const bool is_full =
      std::ranges::count(facts.shards, ShardFacts::Store::read_only, &ShardFacts::store) != 0;
  for (const std::string& folder : facts.unfinished.unused_folders) {
    std::string text = who;
    text.append(" does not use the old shard in ").append(folder);
    text +=
        "; delete that folder to free its space, unless another node uses it or it has the last "
        "copy of any data";
    if (is_full) text += "; writes and refills of this node wait for room";
    out.push_back(
        {is_full ? Level::degraded : Level::ok, "shard_unused", std::move(text), facts.self});
  }
}

}  // namespace

Unfinished unfinished_of(const NodeStatus& status) {
  Unfinished out{.staged_changes = status.open_orders.staged_changes,
                 .is_rotating_keys = status.open_orders.is_rotating_keys,
                 .is_handoff_paused = handoff_of(status.shards).is_paused,
                 .is_repair_paused = anti_entropy_of(status.shards).is_paused,
                 .admin_address = announced(status.config).admin.text(),
                 .unused_folders = status.unused_folders};
  describe_stalled_changes(status, out);
  return out;
}

void judge_unfinished(const Facts& facts, std::vector<Problem>& out) {
  judge_restore(*facts.epoch, out);
  judge_ring_changes(*facts.epoch, out);
  judge_held_upgrade(facts, out);
  judge_waits(facts, out);
  const Unfinished& work = facts.unfinished;
  const std::string who = "node " + short_name(facts.self);
  if (work.is_rotating_keys) {
    out.push_back({Level::degraded,
                   "key_rotation_unfinished",
                   "a rotation of the gossip keys has not finished, so the old key is still "
                   "accepted; run `cluster-admin keys rotate`",
                   {}});
  }
  if (work.staged_changes > 0) {
    const std::string there = " --node " + work.admin_address + "`";
    out.push_back({Level::ok, "changes_staged",
                   who + " has " + std::to_string(work.staged_changes) + " staged change" +
                       (work.staged_changes == 1 ? "" : "s") +
                       " that nobody has committed; go on with `cluster-admin plan" + there +
                       ", or give up with `cluster-admin clear" + there,
                   facts.self});
  }
  if (work.is_handoff_paused) {
    out.push_back({Level::ok, "handoff_paused",
                   who + " does not send the writes that others missed, because handoff is "
                         "paused; run `cluster-admin handoff resume`",
                   facts.self});
  }
  if (work.is_repair_paused) {
    out.push_back({Level::ok, "repair_paused",
                   who +
                       R"( compares no copies, because anti-entropy is paused; POST {"action": )" +
                       R"("resume"} to /v1/repair at )" + work.admin_address,
                   facts.self});
  }
}

}  // namespace coterie::admin
