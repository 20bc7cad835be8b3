#include "node/control/epochs/running_changes.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/backoff.h"
#include "base/limits.h"

namespace coterie {
namespace {

/// Several nodes often report their progress in a change at about the same time. This short pause
/// lets one new epoch take all these reports into account.
constexpr auto gather_pause = std::chrono::milliseconds(5);
/// The changes count as stalled after this long without news.
constexpr auto changes_stalled_after = std::chrono::seconds(10);

}  // namespace

void RunningChanges::note(const ShardEvidence& evidence) {
  for (const auto& one : evidence.partitions) note_partition(one);
  if (!evidence.keeps) return;
  kept_hints_[evidence.shard] = *evidence.keeps;
  note_hints();
}

/// Tells the driver of the changes when this node no longer keeps writes (hints) for other nodes. A
/// change that removes this node cannot finish before then.
void RunningChanges::note_hints() {
  for (const Change& change : seams_.members.epoch()->changes()) {
    if (!holds_nothing_for_others(change.id)) continue;
    if (driver_.note_free(seams_.members.self(), change.id)) on_news();
  }
}

bool RunningChanges::holds_nothing_for_others(std::uint64_t change) const {
  for (std::uint16_t i = 0; i < shards_; ++i) {
    const auto kept = kept_hints_.find(ShardIndex{i});
    const bool is_free =
        kept != kept_hints_.end() && kept->second.epoch.number >= change && kept->second.hints == 0;
    if (!is_free) return false;
  }
  return true;
}

void RunningChanges::note_partition(const wire::PartitionEvidence& evidence) {
  auto& held = held_[evidence.partition];
  held.partition = evidence.partition;
  held.fenced = std::max(held.fenced, evidence.fenced);
  if (evidence.covered_at >= held.covered_at) {
    held.covered_at = evidence.covered_at;
    held.covered = evidence.covered;
  }
  if (driver_.note(seams_.members.self(), held)) on_news();
}

void RunningChanges::on_news() {
  news_at_ = seams_.clock.now();
  drive_in(gather_pause);
}

ChangeDriver::Pace RunningChanges::pace() const {
  const bool is_stalled = seams_.clock.now() >= news_at_ + changes_stalled_after;
  return is_stalled ? ChangeDriver::Pace::stalled : ChangeDriver::Pace::moving;
}

void RunningChanges::on_epoch() {
  driver_.on_epoch(seams_.members.epoch());
  for (const auto& [partition, held] : held_) driver_.note(seams_.members.self(), held);
  note_hints();
  ready_since_.reset();
  failures_ = 0;
  if (!driver_.is_idle()) on_news();
}

void RunningChanges::drive_in(Duration pause) {
  alarm_.set(seams_.clock.now() + pause);
}

/// Proposes the next stage of the running changes, if they are ready.
void RunningChanges::drive() {
  if (driver_.is_idle() || !seams_.members.is_member()) return;
  const auto alive = seams_.members.alive();
  const auto rank = driving_rank(*seams_.members.epoch(), seams_.members.self(), alive);
  ask_for_evidence(alive);
  take_further(rank);
  constexpr Backoff by_rank{limits::change_poll, 32 * limits::change_poll};
  drive_in(by_rank.doubled(static_cast<std::uint32_t>(rank)));
}

void RunningChanges::ask_for_evidence(const std::vector<NodeId>& alive) {
  auto questions = driver_.questions();
  // Only a limited number of progress queries may be in flight. Resume after the query that was
  // sent last (round robin), so that every node is eventually asked.
  std::ranges::rotate(questions, std::ranges::upper_bound(questions, last_asked_));
  for (const auto& question : questions) {
    if (asking_.size() >= limits::change_questions) return;
    const auto address = seams_.members.address_of(question.node);
    const bool may_ask = question.node != seams_.members.self() && address &&
                         std::ranges::count(alive, question.node) != 0 &&
                         !asking_.contains(question);
    if (!may_ask) continue;
    asking_.insert(question);
    last_asked_ = question;
    const auto make = [&question](std::uint64_t id) {
      return wire::encode(wire::ChangeEvidence{.change = question.change}, {.request_id = id});
    };
    seams_.calls.call(*address, make, limits::change_patience, [this, question](auto reply) {
      asking_.erase(question);
      // Ignore a reply from a different node, which may have taken over the address.
      if (!reply || reply->from != question.node) return;
      const auto message = wire::decode<wire::ChangeEvidenceReply>(reply->body);
      if (!message) return;
      bool is_news =
          message->holds_nothing_for_others && driver_.note_free(question.node, question.change);
      for (const auto& one : message->partitions) {
        is_news = driver_.note(question.node, one) || is_news;
      }
      if (is_news) on_news();
    });
  }
}

void RunningChanges::take_further(std::size_t rank) {
  const Instant now = seams_.clock.now();
  auto next = driver_.next(pace());
  if (next == nullptr) return ready_since_.reset();
  if (!ready_since_) ready_since_ = now;
  Duration pause = limits::change_take_over * static_cast<std::int64_t>(rank);
  constexpr Backoff retries{limits::change_retry_least, limits::change_retry_most};
  if (failures_ > 0) pause += retries.doubled(failures_);
  if (now < *ready_since_ + pause) return;
  if (seams_.decisions.is_busy()) return;
  const auto number = next->number().number;
  seams_.decisions.propose(std::move(next), [this, number](const Result<void>& result) {
    if (result) return;
    // The proposal failed. This is harmless if another node or an operator has already created an
    // epoch with this number. Otherwise, try again after a pause.
    seams_.log.info("changes",
                    "epoch " + std::to_string(number) +
                        " was not decided by this node's proposal: " + result.error().message);
    if (seams_.members.epoch()->number().number >= number) return;
    ++failures_;
    ready_since_ = seams_.clock.now();
  });
}

Result<Bytes> RunningChanges::answer(BytesView body, const wire::Envelope& envelope) const {
  const auto message = wire::decode<wire::ChangeEvidence>(body);
  if (!message) return std::unexpected(message.error());
  wire::ChangeEvidenceReply reply{
      .change = message->change,
      .partitions = {},
      .holds_nothing_for_others = holds_nothing_for_others(message->change)};
  if (seams_.members.epoch() != nullptr) {
    for (const Change& change : seams_.members.epoch()->changes()) {
      if (change.id != message->change) continue;
      for (const Handover& handover : change.handovers) {
        const auto held = held_.find(handover.partition);
        if (held != held_.end()) reply.partitions.push_back(held->second);
      }
    }
  }
  return wire::encode(reply, envelope);
}

}  // namespace coterie
