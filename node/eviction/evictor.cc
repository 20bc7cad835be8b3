#include "node/eviction/evictor.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "base/wire/exact_context.h"
#include "node/eviction/limits.h"
#include "node/eviction/stored_keys.h"
#include "node/shard/shard.h"
#include "redis_formats/record_roles.h"
#include "storage/counts/shard_counts.h"
#include "storage/counts/weight.h"

namespace coterie::eviction {

Evictor::Evictor(Shard& shard, Timers& timers, std::shared_ptr<Board> board, std::uint64_t seed)
    : shard_(shard),
      exchange_(shard, std::move(board)),
      remover_(shard, seed),
      cleanup_(shard, &remover_),
      follow_up_(shard, nullptr),
      alarm_(shard.clock(), timers, [this] { step(); }) {
  shard.set_evictions(*this);
  shard.shard_calls().serve(ShardCalls::Topic::eviction,
                            [this](const auto& message, bool, auto reply) {
                              if (message->words.size() == 2)
                                on_report(message->words[0], message->words[1]);
                              reply({});
                            });
  alarm_.set(shard.clock().now() + limits::eviction_step);
}

void Evictor::stop() {
  is_stopped_ = true;
  alarm_.set(shard_.clock().now());
}

void Evictor::follow_view() {
  const RingView& view = shard_.view();
  const Shard::Options& self = shard_.options();
  std::vector<NodeId> alive;
  alive_shards_ = self.shards;
  for (const PeerView& peer : view.peers) {
    if (peer.liveness != wire::Liveness::alive || peer.node == self.node) continue;
    alive.push_back(peer.node);
    alive_shards_ += peer.meta.shards;
  }
  if (view.epoch == epoch_ && alive == alive_) return;
  epoch_ = view.epoch;
  alive_ = std::move(alive);
  const std::uint64_t former = division_.hash;
  division_ = divide(view, {.node = self.node, .shard = self.shard, .shards = self.shards});
  if (division_.hash != former) heard_since_ = shard_.clock().now();
  next_heartbeat_ = Instant::min();
  cleanup_.set_epoch(*epoch_, division_.own);
  follow_up_.set_epoch(*epoch_, division_.followed);
  for (auto& [id, cache] : caches_) {
    const Bucket* bucket = epoch_->bucket(id);
    if (bucket == nullptr || !cache->suits(*bucket)) retired_.push_back(std::move(cache));
  }
  std::erase_if(caches_, [](const auto& each) { return each.second == nullptr; });
  const auto count =
      static_cast<std::size_t>(std::ranges::count_if(epoch_->buckets(), service::evicts));
  for (const Bucket& bucket : epoch_->buckets()) {
    if (!service::evicts(bucket)) continue;
    auto& cache = caches_[bucket.id];
    if (cache == nullptr) heard_since_ = shard_.clock().now();
    if (cache == nullptr) cache = std::make_unique<Cache>(shard_, remover_, bucket);
    cache->configure(bucket, division_.own, self.memory.recency_bytes / count);
  }
}

Duration Evictor::busy_pause() const {
  // Each step may send a message to each node, so a larger cluster takes fewer steps.
  return limits::eviction_step * (1 + std::ssize(alive_) / 4);
}

void Evictor::stir() {
  if (!std::exchange(is_stirred_, true)) alarm_.set(shard_.clock().now() + busy_pause());
}

void Evictor::note(const registers::RecordUse& use) {
  using Kind = registers::RecordUse::Kind;
  if (shard_.view().epoch != epoch_) follow_view();
  const wire::Key name = name_in(use.stored_key);
  const auto found = caches_.find(name.bucket);
  if (found == caches_.end() || is_stopped_) return;
  Cache& cache = *found->second;
  const bool is_spared = cache.bucket().eviction == Eviction::expiring && !use.expires;
  if (!may_be_key(cache.bucket(), name.partition_key, use.sort_key)) return;
  if (is_spared && use.kind == Kind::read) return;
  const bool is_removal = is_spared || use.kind == Kind::removal;
  stir();
  key_.assign(use.stored_key).append(use.sort_key);
  const PartitionId partition = epoch_->partition(token_in(key_));
  const NodeId decider = division_.deciders[partition.value];
  const Shard::Options& self = shard_.options();
  if (decider == self.node && partition.value % self.shards == self.shard.value) {
    is_removal ? cache.forget(key_) : cache.use(key_, partition);
  } else if (!decider.is_zero()) {
    exchange_.tell(decider, key_, is_removal);
  }
}

void Evictor::note_get(const Bucket& bucket, BytesView stored_key) {
  const auto found = caches_.find(bucket.id);
  if (found == caches_.end() || !found->second->knows(stored_key)) {
    const auto stored = shard_.store().read_outline(stored_key);
    if (!stored || !stored->value) return;
    if (candidates_in(weigh(redis::record_roles, stored_key, *stored->value).counts, bucket) == 0)
      return;
  }
  note({.stored_key = stored_key, .expires = true});
}

void Evictor::note_put(const Bucket& bucket, BytesView stored_key, const wire::Put& put) {
  using Kind = registers::RecordUse::Kind;
  if (put.context.starts_with(wire::exact_context_mark)) return;
  // A change in a merging bucket keeps the key's expiry, which is not known here.
  note({.kind = put.is_delete ? Kind::removal : Kind::write,
        .stored_key = stored_key,
        .expires = put.time_to_live_ms != 0 || bucket.default_ttl.count() != 0 || put.is_change});
}

void Evictor::take_use(BytesView key, bool is_removal) {
  const auto found = caches_.find(name_in(key).bucket);
  if (found == caches_.end()) return;
  is_stirred_ = true;
  if (is_removal) return found->second->forget(key);
  found->second->use(key, epoch_->partition(token_in(key)));
}

void Evictor::on_report(BytesView report, BytesView uses) {
  exchange_.receive(report, uses);
  if (!uses.empty()) stir();
}

bool Evictor::begin(const Write& write) {
  stir();
  return paces_[write.bucket].pacer.begin({write.bytes, write.key_hash});
}

void Evictor::delay(const Write& write, Instant until, std::move_only_function<void()> resume) {
  // Tickets order the waiting writes of all shards by time. The low 16 bits break ties.
  const auto now_ms =
      static_cast<std::uint64_t>(shard_.clock().wall_now().time_since_epoch().count());
  const Shard::Options& self = shard_.options();
  const std::uint64_t ticket = (now_ms << 16) + (self.node.low + self.shard.value) % 65535 + 1;
  paces_[write.bucket].pacer.delay({write.bytes, write.key_hash}, until, ticket, std::move(resume));
}

std::uint64_t Evictor::leftover_bytes() const {
  const ShardCounts* counts = shard_.store().counts();
  if (counts == nullptr) return 0;
  std::uint64_t bytes = 0;
  for (const Bucket& bucket : shard_.view().epoch->buckets()) {
    bytes += counts->of_shard(bucket.id, bucket.flushes).leftovers.bytes;
  }
  return bytes;
}

void Evictor::step() {
  follow_view();
  bool is_busy = false;
  if (!is_stopped_ && shard_.store().counts() != nullptr) {
    const auto needs_room = [](const auto& each) { return each.second.assessment.owed_bytes > 0; };
    is_busy = cleanup_.step(std::ranges::any_of(paces_, needs_room));
    is_busy = follow_up_.step(false) || is_busy;
    exchange_.take_uses(std::bind_front(&Evictor::take_use, this));
    if (!caches_.empty() && step_caches()) is_stirred_ = true;
  }
  if (!retired_.empty() && retired_.front()->dissolve()) retired_.erase(retired_.begin());
  const Instant now = shard_.clock().now();
  if (std::exchange(is_stirred_, false)) busy_until_ = now + limits::eviction_idle_step;
  resume_writes();
  const auto has_writes = [](const auto& each) { return !each.second.pacer.is_idle(); };
  is_busy = is_busy || now < busy_until_ || !retired_.empty();
  Duration pause =
      caches_.empty() ? Duration(limits::eviction_idle_step) : limits::eviction_calm_step;
  if (is_busy || std::ranges::any_of(paces_, has_writes)) pause = busy_pause();
  alarm_.set(now + pause);
  shard_.settle();
}

/// Evicts what this shard owes, and sends its report. Returns true if a bucket has changed.
bool Evictor::step_caches() {
  const Instant now = shard_.clock().now();
  const std::vector<Posted> others = exchange_.reports(division_.hash);
  Report report{
      .node = shard_.options().node, .shard = shard_.options().shard, .division = division_.hash};
  bool is_news = now >= next_heartbeat_;
  bool has_changed = false;
  for (const auto& [id, cache] : caches_) {
    Pace& pace = paces_[id];
    Portion& own = report.portions.emplace_back(cache->measure());
    own.waiting_bytes = pace.pacer.waiting_bytes();
    own.saved_bytes = pace.pacer.saved_bytes();
    own.coming_bytes = pace.pacer.coming_bytes();
    own.ticket = pace.pacer.ticket();
    std::vector<HeardPortion> portions{{.portion = &own}};
    for (const Posted& other : others) {
      if (other.at < heard_since_) continue;
      for (const Portion& portion : other.report->portions) {
        if (portion.bucket != id || portion.flushes != own.flushes) continue;
        portions.push_back({.portion = &portion, .age = now - std::min(other.at, now)});
      }
    }
    const Assessment assessment = assess(portions, cache->bucket().max_bytes);
    cache->evict(assessment);
    const bool has_writes = own.waiting_bytes + own.saved_bytes + own.coming_bytes > 0;
    is_news = is_news || own.bytes != pace.own_bytes || has_writes || pace.had_writes ||
              assessment.owed_bytes > 0;
    pace.had_writes = has_writes;
    has_changed =
        has_changed || assessment.bytes != pace.assessment.bytes || assessment.owed_bytes > 0;
    pace.own_bytes = own.bytes;
    pace.assessment = assessment;
    pace.room_bytes = room_for(cache->bucket(), assessment);
  }
  if (is_news) next_heartbeat_ = now + limits::eviction_heartbeat;
  exchange_.send(std::move(report), is_news);
  return has_changed;
}

/// Returns how many bytes this shard may write in the next step.
std::uint64_t Evictor::room_for(const Bucket& bucket, const Assessment& assessment) {
  const std::uint64_t freed_bytes = std::exchange(remover_.load(bucket.id).freed_bytes, 0);
  const std::uint64_t kept_bytes = assessment.bytes + assessment.saved_bytes;
  if (kept_bytes > bucket.max_bytes && !assessment.has_victims) return UINT64_MAX;
  const std::uint64_t slack = bucket.max_bytes / 100 * limits::eviction_slack_percent + 1;
  const std::uint64_t most = bucket.max_bytes + std::min(slack, ~bucket.max_bytes);
  if (assessment.bytes >= most) {
    // The bucket is far above its limit and must shrink, so writes get half of the freed bytes.
    // The pacer counts a write without its index entries, so their share is taken off first.
    const std::uint64_t percent = 100 + shard_.store().counts()->index_share(bucket.id, 100);
    return freed_bytes * 50 / percent;
  }
  // The shards that write share the room. Once a bucket is half full, assume that these are the
  // shards that hold its keys.
  std::size_t writers = assessment.bytes < most / 2 ? alive_shards_ : assessment.holders;
  // Only the oldest waiting write may collect more room now. If many large writes collected room
  // at the same time, eviction would empty the bucket before any of them began.
  if (assessment.saved_bytes > bucket.max_bytes / 100 * limits::eviction_ahead_percent) {
    if (!assessment.has_first_ticket) return 0;
    writers = 1;
  }
  const std::size_t parts = std::max<std::size_t>(writers, 1) * limits::eviction_lag_steps;
  return (most - std::min(most, kept_bytes + assessment.coming_bytes)) / parts + 1;
}

void Evictor::resume_writes() {
  std::vector<Pacer::Resume> due;
  for (auto& [id, pace] : paces_) {
    const bool is_paced = !is_stopped_ && caches_.contains(id);
    auto next = pace.pacer.step(is_paced ? pace.room_bytes : UINT64_MAX, shard_.clock().now());
    std::ranges::move(next, std::back_inserter(due));
  }
  std::erase_if(paces_, [this](const auto& each) {
    return each.second.pacer.is_idle() && !caches_.contains(each.first);
  });
  for (Pacer::Resume& resume : due) resume();
}

MakeShardTask evictors() {
  return [board = std::make_shared<Board>()](const ShardTask::Parts& parts) {
    return std::make_unique<Evictor>(parts.shard, parts.timers, board, parts.seed);
  };
}

}  // namespace coterie::eviction
