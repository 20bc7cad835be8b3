#include "node/shard/sizes/surveys.h"

#include <algorithm>
#include <utility>

#include "base/wire/feature_bits.h"
#include "base/wire/stretched.h"
#include "node/shard/sizes/limits.h"

namespace coterie::sizes {

Surveys::~Surveys() {
  for (const auto& [id, each] : running_) parts_.timers.cancel(each.timer);
}

void Surveys::ask(std::span<const BucketId> buckets, Done done) {
  const std::uint64_t id = ++last_id_;
  Running& running =
      running_.emplace(id, Running{.sheet = {view_->epoch, buckets}, .done = std::move(done)})
          .first->second;
  const Bytes question = running.sheet.question();
  running.awaited += ask_nodes(id, question);
  running.awaited += ask_shards(id, question);
  end_after(id, stretched(limits::survey_patience));
  take(id, parts_.self, answer(question));
}

std::size_t Surveys::ask_nodes(std::uint64_t id, BytesView question) {
  const wire::Broadcast message{.topic = wire::Broadcast::Topic::survey, .words = {question}};
  std::size_t awaited = 0;
  for (const PeerView& peer : view_->peers) {
    const Member* member = view_->epoch->member(peer.node);
    const bool may_answer =
        peer.liveness == wire::Liveness::alive || peer.liveness == wire::Liveness::suspect;
    if (member == nullptr || member->is_witness || peer.node == parts_.self || !may_answer ||
        (peer.meta.features & wire::large_changes_feature) == 0) {
      continue;
    }
    // Partition 0 lies on shard 0, and so on.
    for (PartitionId shard; shard.value < peer.meta.shards; ++shard.value) {
      if (parts_.calls.is_silent(peer.node, shard)) continue;
      auto then = [this, id, node = peer.node](const Result<wire::BroadcastReply>& reply) {
        take(id, node, reply && !reply->counts.empty() ? reply->counts[0].name : BytesView());
      };
      const bool is_sent = parts_.calls.ask_shard<wire::BroadcastReply>(
          peer.node, shard, message, stretched(limits::survey_patience), lifeline_.guard(then));
      if (is_sent) ++awaited;
    }
  }
  return awaited;
}

std::size_t Surveys::ask_shards(std::uint64_t id, const Bytes& question) {
  std::size_t awaited = 0;
  for (ShardIndex shard; shard.value < parts_.shards; ++shard.value) {
    if (shard == parts_.shard) continue;
    const auto task = [id, question, asker = parts_.shard](Surveys& there) {
      // If the answer is lost, the survey ends without it.
      (void)there.parts_.post(asker, [id, answered = there.answer(question)](Surveys& here) {
        here.take(id, here.parts_.self, answered);
      });
    };
    if (parts_.post(shard, task)) ++awaited;
  }
  return awaited;
}

/// Returns empty bytes if this shard cannot answer.
Bytes Surveys::answer(BytesView question) {
  if (question.empty()) {
    on_alert_();
    return {};
  }
  const ShardCounts* counts = parts_.store.counts();
  if (counts == nullptr || !parts_.held.check_serving()) return {};
  const Epoch& epoch = parts_.held.epoch();
  std::vector<SurveyedCopy> copies;
  for (PartitionId at{parts_.shard.value}; at.value < epoch.partitions();
       at.value += parts_.shards) {
    const auto* copy = parts_.held.copy(at);
    if (copy == nullptr) continue;
    const PartitionTree* tree = parts_.store.tree(at);
    copies.push_back({.partition = at,
                      .is_complete = !copy->may_lack_data(),
                      .stored_records = tree == nullptr ? 0 : tree->root().records});
  }
  const auto now_ms =
      static_cast<std::uint64_t>(parts_.clock.wall_now().time_since_epoch().count());
  return answer_survey(question, epoch, copies, *counts, now_ms).value_or("");
}

std::optional<Bytes> Surveys::reply_to(std::uint64_t request_id, BytesView body) {
  const auto message = wire::decode<wire::Broadcast>(body);
  if (!message || message->topic != wire::Broadcast::Topic::survey) return std::nullopt;
  const Bytes answered = message->words.size() == 1 ? answer(message->words[0]) : Bytes();
  wire::BroadcastReply reply;
  if (answered.size() < limits::frame_bytes / 2) reply.counts.push_back({.name = answered});
  return wire::encode(reply, {.request_id = request_id});
}

void Surveys::take(std::uint64_t id, NodeId from, BytesView answer) {
  const auto found = running_.find(id);
  if (found == running_.end()) return;
  Running& running = found->second;
  running.sheet.add(from, answer);
  if (--running.awaited == 0) return end_after(id, Duration::zero());
  // A slow or distant node must not delay the result, but a third copy often settles a difference.
  if (running.sheet.has_quorums() && !std::exchange(running.is_ending, true)) {
    end_after(id, limits::survey_grace);
  }
}

void Surveys::end_after(std::uint64_t id, Duration time) {
  Running& running = running_.at(id);
  parts_.timers.cancel(running.timer);
  running.timer = parts_.timers.start(time, [this, id] {
    Running ended = std::move(running_.extract(id).mapped());
    ended.done(ended.sheet.result());
  });
}

std::size_t Surveys::shards_in_cluster() const {
  std::size_t shards = 0;
  for (const PeerView& peer : view_->peers) shards += peer.meta.shards;
  return std::max<std::size_t>(shards, 1);
}

}  // namespace coterie::sizes
