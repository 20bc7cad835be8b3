#include "node/shard/sizes/surveys.h"

#include <algorithm>
#include <utility>

#include "base/wire/feature_bits.h"
#include "base/wire/stretched.h"
#include "node/shard/sizes/limits.h"

namespace coterie::sizes {

Surveys::Surveys(const Parts& parts, std::function<void()> on_alert)
    : parts_(parts), on_alert_(std::move(on_alert)) {
  parts_.calls.serve(ShardCalls::Topic::survey, [this](const auto& message, bool, auto reply) {
    reply({.bytes = message->words.size() == 1 ? answer(message->words[0]) : Bytes()});
  });
}

Surveys::~Surveys() {
  for (const auto& [id, each] : running_) parts_.timers.cancel(each.timer);
}

void Surveys::ask(std::span<const BucketId> buckets, Done done) {
  if (buckets.size() <= buckets_a_question()) return ask_once(buckets, std::move(done));
  ask_next(std::make_shared<Divided>(
      Divided{.unasked = {buckets.begin(), buckets.end()}, .done = std::move(done)}));
}

std::size_t Surveys::buckets_a_question() const {
  return std::max<std::size_t>(limits::survey_pairs / view_->epoch->partitions(), 1);
}

void Surveys::ask_next(const std::shared_ptr<Divided>& survey) {
  if (survey->running < limits::survey_questions_in_flight) ask_part(survey);
  if (survey->unasked.empty()) return;
  parts_.timers.start(limits::survey_question_pause,
                      lifeline_.guard([this, survey] { ask_next(survey); }));
}

void Surveys::ask_part(const std::shared_ptr<Divided>& survey) {
  const std::size_t count = std::min(survey->unasked.size(), buckets_a_question());
  ++survey->running;
  ask_once(std::span(survey->unasked).last(count), [survey](std::vector<BucketCount> counts) {
    for (BucketCount& each : counts) {
      // A question for a single bucket returns its partitions. Drop them, to save memory.
      if (!each.is_changing) each.partitions = std::vector<PartitionCount>();
      survey->counts.push_back(std::move(each));
    }
    if (--survey->running > 0 || !survey->unasked.empty()) return;
    std::ranges::sort(survey->counts, {}, &BucketCount::bucket);
    survey->done(std::move(survey->counts));
  });
  survey->unasked.resize(survey->unasked.size() - count);
}

void Surveys::ask_once(std::span<const BucketId> buckets, Done done) {
  const std::uint64_t id = ++last_id_;
  Running& running =
      running_.emplace(id, Running{.sheet = {view_->epoch, buckets}, .done = std::move(done)})
          .first->second;
  ShardCalls::Message question{ShardCalls::Topic::survey, {running.sheet.question()}};
  parts_.calls.ask_all(
      std::make_shared<const ShardCalls::Message>(std::move(question)),
      {.timeout = stretched(limits::survey_patience),
       .remote = remote_shards(),
       .on_answer = lifeline_.guard(std::bind_front(&Surveys::take, this, id)),
       .done = lifeline_.guard([this, id](const auto&) { end_after(id, Duration::zero()); })});
}

std::vector<ShardCalls::Target> Surveys::remote_shards() const {
  std::vector<ShardCalls::Target> out;
  for (const PeerView& peer : view_->peers) {
    const Member* member = view_->epoch->member(peer.node);
    const bool may_answer =
        peer.liveness == wire::Liveness::alive || peer.liveness == wire::Liveness::suspect;
    if (member == nullptr || member->is_witness || peer.node == parts_.self || !may_answer ||
        (peer.meta.features & wire::large_changes_feature) == 0) {
      continue;
    }
    for (ShardIndex shard; shard.value < peer.meta.shards; ++shard.value) {
      if (!parts_.calls.is_silent({peer.node, shard})) out.push_back({peer.node, shard});
    }
  }
  return out;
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

void Surveys::take(std::uint64_t id, NodeId from, BytesView answer) {
  const auto found = running_.find(id);
  if (found == running_.end()) return;
  Running& running = found->second;
  running.sheet.add(from, answer);
  // A slow or distant node must not delay the result, but a third copy often settles a difference.
  if (running.sheet.has_quorums() && !std::exchange(running.is_ending, true)) {
    end_after(id, limits::survey_grace);
  }
}

void Surveys::end_after(std::uint64_t id, Duration time) {
  const auto found = running_.find(id);
  if (found == running_.end()) return;
  parts_.timers.cancel(found->second.timer);
  found->second.timer = parts_.timers.start(time, [this, id] {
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
