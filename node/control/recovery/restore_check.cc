#include "node/control/recovery/restore_check.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/wire/codec.h"
#include "node/control/recovery/life_marks.h"
#include "node/control/recovery/recovery.h"

namespace coterie {
namespace {

std::string what_to_do(const NodeId node, const std::string& what, NodeId from) {
  return "the data directory holds an old state of this node: " + what + " (node " + to_hex(from) +
         " remembers it). Acknowledged writes may be missing, so the node does not serve. Start it "
         "with `coterie-node --recover-as " +
         to_hex(node) +
         " --discard-data --config FILE`, which deletes the old data and copies it again from the "
         "other nodes, or run `cluster-admin replace " +
         to_hex(node) + " ADDRESS --dead` to put an empty node in its place";
}

}  // namespace

/// Asks all members which mark they remember for this node. Only a few members, its keepers,
/// currently store the mark, but other members may have been keepers in an older epoch.
void RestoreCheck::begin(bool was_here_before) {
  is_comparing_ = true;
  compare_until_ = seams_.clock.now() + seams_.calls.patience(limits::marks_patience);
  // On a node's very first start, no other node has a mark for it, so it need not ask them.
  // `was_here_before` alone is not enough to tell: it is also false for an old copy of the data
  // directory that was made before the node got its first epoch.
  const bool may_be_old = was_here_before || own_.has_started_before();
  const bool is_remembered = may_be_old && keepers_ > 0;
  if (seams_.members.is_named() && (is_remembered || own_.recovery())) {
    for (const Member& member : seams_.members.epoch()->members()) {
      if (member.id != seams_.members.self()) unanswered_.insert(member.id);
    }
  }
  if (keepers_ > 0 || own_.recovery()) ask_unanswered();
  look();
}

void RestoreCheck::on_epoch() {
  if (!is_comparing_) begin(false);
  further_recovery();
}

void RestoreCheck::look_further() {
  if (awaits_any_member()) {
    for (const NodeId node : unanswered_) tell(node);
    seek_missed_epoch();
  }
  further_recovery();
  look();
}

/// Asks the members that have not replied yet which mark they remember for this node. Retries until
/// all have replied or the deadline passes.
void RestoreCheck::ask_unanswered() {
  const Duration left = compare_until_ - seams_.clock.now();
  if (left <= Duration{0}) return on_timer();
  for (const NodeId node : unanswered_) tell(node);
  const Duration pause = unanswered_.empty() ? left : std::min<Duration>(left, limits::marks_retry);
  timer_ = seams_.timers.start(pause, [this] { ask_unanswered(); });
}

void RestoreCheck::on_timer() {
  timer_ = seams_.timers.start(limits::marks_interval, [this] { on_timer(); });
  seams_.on_interval();
}

/// Returns this node's keepers: the members that remember its mark. They are the members that
/// follow it in id order, so every member is a keeper for the same number of nodes.
std::vector<NodeId> RestoreCheck::keepers() const {
  const auto& members = seams_.members.epoch()->members();
  const auto own = std::ranges::find(members, seams_.members.self(), &Member::id);
  std::vector<NodeId> out;
  if (own == members.end()) return out;
  const auto at = static_cast<std::size_t>(own - members.begin());
  const auto most = std::min(keepers_, members.size() - 1);
  for (std::size_t i = 1; i <= most; ++i) out.push_back(members[(at + i) % members.size()].id);
  return out;
}

void RestoreCheck::tell_keepers() {
  const auto mark = own_.synced();
  for (const NodeId node : keepers()) {
    const auto told = told_.find(node);
    // A lost connection may mean that the keeper has lost its disk. It then needs the mark again,
    // and must hear of this cluster before it founds one (see Founding).
    const auto address = seams_.members.address_of(node);
    const bool is_connected = address && seams_.calls.node_at(*address) == node;
    if (told == told_.end() || told->second != mark || !is_connected) tell(node);
  }
}

void RestoreCheck::tell_members() {
  const auto& recovery = own_.recovery();
  if (!recovery || recovery->votes != Recovery::Votes::unknown) return tell_keepers();
  for (const Member& member : seams_.members.epoch()->members()) tell(member.id);
}

void RestoreCheck::tell(NodeId node) {
  if (node == seams_.members.self()) return;
  // Skip nodes that gossip reports as dead, except during the check at startup: such a node may be
  // starting up at the same time as this one.
  if (is_compared_ && seams_.members.is_away(node)) return;
  const auto address = seams_.members.address_of(node);
  if (!address) return;
  // Do not send `node` another mark while the previous one is unanswered, unless its address has
  // changed: no reply will come from the old address.
  const auto asked = telling_.find(node);
  if (asked != telling_.end() && asked->second == *address) return;
  telling_.insert_or_assign(node, *address);
  const auto mark = own_.synced();
  const auto make = [&mark](std::uint64_t id) { return wire::encode(mark, {.request_id = id}); };
  seams_.calls.call(
      *address, make, limits::marks_patience, [this, node, at = *address, mark](auto reply) {
        if (const auto told = telling_.find(node); told != telling_.end() && told->second == at) {
          telling_.erase(told);
        }
        if (!reply || reply->from != node) return;
        const auto answer = wire::decode<wire::LifeMarkReply>(reply->body);
        if (!answer) return;
        unanswered_.erase(node);
        on_reply(node, mark, *answer);
        look();
        // Other nodes do not store a mark that has `is_recovering` set. So if that flag has been
        // cleared since `mark` was sent, send the current mark.
        if (mark.is_recovering && !own_.synced().is_recovering) tell_keepers();
      });
}

void RestoreCheck::on_reply(NodeId from, const wire::LifeMark& told,
                            const wire::LifeMarkReply& reply) {
  replies_[from] = reply;
  seek_missed_epoch();
  if (!told.is_recovering && reply.known) told_.insert_or_assign(from, told);
  judge_own_state();
  further_recovery();
}

void RestoreCheck::note_log(ShardIndex shard, const OwnLog& log) {
  const bool is_new = own_.note_log(shard, log);
  judge_own_state();
  if (is_new && is_comparing_ && !restored_) tell_keepers();
}

void RestoreCheck::judge_own_state() {
  if (restored_ || own_.is_without_life()) return;
  const auto own = own_.written();
  for (const auto& [from, reply] : replies_) {
    const auto missing = reply.known ? what_is_missing(own, *reply.known) : std::nullopt;
    if (!missing) continue;
    auto why = what_to_do(seams_.members.self(), *missing, from);
    // Write a marker file so that, after a restart, the node still knows that its data directory is
    // an old copy. Otherwise a start with `--recover-as` could continue with the old data.
    seams_.files.replace(restored_path, why, [this](const Result<void>& kept) {
      if (!kept) seams_.log.error("node", kept.error().message);
    });
    return end(std::move(why));
  }
}

void RestoreCheck::end(std::string why) {
  if (restored_) return;
  restored_ = std::move(why);
  seams_.voting.abstain(true);
  seams_.log.error("node", *restored_);
  if (seams_.on_restored) {
    seams_.on_restored({.code = ErrorCode::refused, .message = *restored_});
  }
}

std::optional<NodeId> RestoreCheck::who_is_ahead() const {
  for (const auto& [node, reply] : replies_) {
    if (reply.epoch > seams_.members.epoch()->number()) return node;
  }
  return std::nullopt;
}

void RestoreCheck::seek_missed_epoch() {
  const auto node = is_compared_ ? std::nullopt : who_is_ahead();
  if (node) seams_.seek_epoch(*node);
}

bool RestoreCheck::awaits_any_member() const {
  if (is_compared_ || !is_comparing_ || seams_.clock.now() < compare_until_) return false;
  const Epoch& epoch = *seams_.members.epoch();
  const autopilot::Policy& policy = epoch.autopilot().policy;
  if (policy.replace_after.count() == 0 || policy.is_dry_run || !seams_.members.is_member()) {
    return false;
  }
  // With fewer than three voters, no epoch is decided without each of them.
  const auto voters = epoch.voters();
  if (voters.size() <= 2 && std::ranges::count(voters, seams_.members.self()) != 0) return false;
  const auto has_epoch = [](const auto& entry) { return entry.second.epoch != EpochNumber{}; };
  return who_is_ahead() || (!unanswered_.empty() && std::ranges::none_of(replies_, has_epoch));
}

void RestoreCheck::look() {
  if (is_compared_ || restored_ || !is_comparing_) return;
  // Wait if this node may have missed an epoch, because that epoch may have changed the node's
  // partitions or removed the node from the cluster.
  const bool is_waiting = who_is_ahead() || !unanswered_.empty();
  if (is_waiting && seams_.clock.now() < compare_until_) return;
  if (own_.is_without_life() || awaits_any_member()) return;
  is_compared_ = true;
  if (seams_.on_compared) seams_.on_compared();
}

/// Returns the highest life number that other nodes remember for this node, or 0 if there is none.
/// Returns nullopt while replies are pending. After the timeout limits::marks_patience, the replies
/// received so far are enough if:
/// - one of them contains a life number, or
/// - at least one node has replied, and gossip has no contact with any of the remaining nodes.
std::optional<std::uint64_t> RestoreCheck::former_life() const {
  std::optional<std::uint64_t> out;
  for (const auto& [from, reply] : replies_) {
    if (reply.known) out = std::max(out.value_or(0), reply.known->life);
  }
  if (replies_.empty()) return std::nullopt;
  if (unanswered_.empty()) return out.value_or(0);
  if (seams_.clock.now() < compare_until_) return std::nullopt;
  const bool may_be_known = std::ranges::any_of(
      unanswered_, [this](NodeId node) { return seams_.members.is_heard(node); });
  return out || may_be_known ? out : std::optional<std::uint64_t>(0);
}

/// Advances the recovery of a node that was started with --recover-as. The node first gets a new
/// life number, and later regains the right to vote.
void RestoreCheck::further_recovery() {
  if (!own_.recovery() || !seams_.members.is_member() || own_.is_keeping()) return;
  Recovery next = *own_.recovery();
  if (next.life == 0) {
    if (const auto former = former_life()) next.life = *former + 1;
  }
  further_votes(next, *seams_.members.epoch(), replies_);
  if (next == *own_.recovery()) return;
  own_.keep(next, [this](const Result<void>& kept) {
    if (!kept) return seams_.log.error("node", kept.error().message);
    look();
  });
}

}  // namespace coterie
