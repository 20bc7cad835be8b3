#include "node/ports/redis/server/adoption.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "node/common/shared_settings.h"

namespace coterie::redis {
namespace {

constexpr auto adoption_look = std::chrono::milliseconds(250);
constexpr auto adoption_retry = std::chrono::seconds(1);

}  // namespace

std::optional<Choice> InterimChoices::of(BucketId bucket) const {
  const std::scoped_lock lock(mutex_);
  const auto found = std::ranges::find(choices_, bucket, &Choice::bucket);
  return found == choices_.end() ? std::nullopt : std::optional(*found);
}

void InterimChoices::set(std::vector<Choice> choices) {
  const std::scoped_lock lock(mutex_);
  choices_ = std::move(choices);
}

Adoption::Adoption(const Context& shard, service::LocalClient& requests, InterimChoices& interim,
                   Propose propose)
    : context_{.clock = shard.clock,
               .timers = shard.timers,
               .requests = requests,
               .config = shard.config,
               .self = shard.self,
               .shard = shard.shard,
               .counters = shard.counters,
               .random = shard.random,
               .view = shard.view},
      interim_(interim),
      propose_(std::move(propose)),
      alarm_(shard.clock, shard.timers, [this] { look(); }) {
  alarm_.set(Instant());
}

void Adoption::look() {
  const Instant now = context_.clock.now();
  const RingView& view = context_.view();
  const RedisFiles known = redis_files(view);
  alarm_.set(now + adoption_look);
  // The missing file may contradict this node's choices, so commands wait for it.
  if (known.is_fetching) return interim_.set({});
  forget_if_outdated(view);
  if (search_ != nullptr && search_->walking == 0) continue_search();
  std::vector<Choice> choices = choose_databases(view.epoch->buckets(), known.files, findings_);
  if (choices.empty()) search_.reset();
  const bool is_any_made = std::ranges::count(choices, Choice::State::made, &Choice::state) > 0;
  if (is_any_made && known.is_complete && is_proposer(view) && now >= next_proposal_) {
    next_proposal_ = now + adoption_retry;
    propose_(choices);
  }
  for (Choice& choice : choices) {
    if (choice.state != Choice::State::needs_probe) continue;
    if (search_ == nullptr && now >= next_search_) start_search(choice.probe);
    // While the files agree, clients need not wait for a search that is only repeated.
    const auto earlier = interim_.of(choice.bucket);
    if (earlier && earlier->state == Choice::State::made && choice.dispute.empty()) {
      choice = *earlier;
    }
  }
  interim_.set(std::move(choices));
}

/// Drops the findings if a member has restarted. With its former build or file, the member may have
/// written keys in another layout.
void Adoption::forget_if_outdated(const RingView& view) {
  Bytes runs;
  for (const PeerView& peer : view.peers) ByteWriter(runs).u64(peer.meta.run.value);
  const std::uint64_t hash = hash64(runs);
  if (std::exchange(runs_, hash) == hash) return;
  findings_.clear();
  search_.reset();
}

void Adoption::start_search(const Probe& probe) {
  const Database database{.bucket = probe.bucket,
                          .is_linearizable = probe.layout != KeyLayout::none,
                          .is_atomic = probe.layout == KeyLayout::atomic};
  search_ = std::make_unique<Search>(Search{
      .probe = probe, .task = {.purpose = PartitionWalk::Purpose::count, .database = database}});
  search_->task.search.count = limits::scan_page_records;
  continue_search();
}

/// Evaluates the walks that have ended, and starts the next ones if they have found no key.
void Adoption::continue_search() {
  Search& search = *search_;
  const std::uint32_t partitions =
      search.task.database.is_atomic ? 1 : context_.view().epoch->partitions();
  const auto has_key = [](const auto& walk) { return walk->outcome().seen > 0; };
  const auto has_failed = [](const auto& walk) { return !walk->outcome().failure.empty(); };
  const bool is_found = std::ranges::any_of(search.walks, has_key);
  if (!is_found && std::ranges::any_of(search.walks, has_failed)) {
    next_search_ = context_.clock.now() + adoption_retry;
    return search_.reset();
  }
  if (is_found || search.next_partition == partitions) {
    findings_[search.probe] = is_found;
    return search_.reset();
  }
  search.walks.clear();
  search.walking = std::min<std::size_t>(limits::redis_walks, partitions - search.next_partition);
  const auto ended = [this, &search] {
    if (--search.walking == 0) alarm_.set(Instant());
  };
  while (search.walks.size() < search.walking) {
    const PartitionId partition{search.next_partition++};
    search.walks.push_back(
        std::make_shared<PartitionWalk>(context_, search.task, partition, ended));
    search.walks.back()->start();
  }
}

/// All nodes come to the same choices, so only the first live member with a Redis port proposes.
bool Adoption::is_proposer(const RingView& view) const {
  const auto first = std::ranges::find_if(view.peers, [&view](const PeerView& peer) {
    return peer.liveness == wire::Liveness::alive && peer.meta.redis.port != 0 &&
           view.epoch->member(peer.node) != nullptr;
  });
  return first != view.peers.end() && first->node == context_.self;
}

}  // namespace coterie::redis
