#include "node/service/tenants/fair_shares.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/limits.h"
#include "node/service/tenants/limits.h"

namespace coterie::tenants {
namespace {

Error over_the_share(Duration queue_time) {
  const auto pause = std::chrono::ceil<std::chrono::milliseconds>(
      std::clamp<Duration>(queue_time / 2, limits::queue_delay_target, std::chrono::seconds(1)));
  return {.code = ErrorCode::overloaded,
          .message =
              "this node is busy, and the bucket uses more than its share; nothing was "
              "executed",
          .retry_after_ms = static_cast<std::uint32_t>(pause.count())};
}

}  // namespace

FairShares::FairShares(const Clock& clock, Timers& timers, const Turns& turns,
                       std::size_t shard_bytes)
    : clock_(clock),
      turns_(turns),
      waiting_bytes_most_(shard_bytes / limits::share_waiting_part),
      alarm_(clock, timers, [this] { release(); }) {}

/// The system bucket belongs to no tenant. All buckets that hold files are one tenant, because each
/// file uses all of them.
void FairShares::set_epoch(const Epoch& epoch) {
  other_tenant_.clear();
  const auto buckets = epoch.buckets();
  const auto index = std::ranges::find_if(
      buckets, [](const Bucket& each) { return each.holds_files() && each.is_linearizable(); });
  for (const Bucket& bucket : buckets) {
    if (bucket.is_system()) other_tenant_[bucket.id] = {};
    if (bucket.holds_files() && index != buckets.end()) other_tenant_[bucket.id] = index->id;
  }
  last_noted_ = {};
  std::erase_if(counts_, [&epoch](const auto& each) { return epoch.was_deleted(each.first); });
}

BucketId FairShares::tenant_of(BucketId bucket) const {
  const auto other = other_tenant_.find(bucket);
  return other == other_tenant_.end() ? bucket : other->second;
}

ShareLedger::Now FairShares::read_clocks() const {
  const Turns::Busy busy = turns_.busy();
  return {clock_.now(), busy.earlier, busy.earlier + busy.in_turn};
}

void FairShares::meet(BucketId bucket) {
  const BucketId tenant = tenant_of(bucket);
  if (tenant == BucketId{}) return;
  last_noted_ = bucket;
  if (!ledger_.meet(tenant, clock_.now())) return;
  const ShareLedger::Now now = read_clocks();
  ledger_.begin_period(now);
  charged_ = now.busy;
  begun_ = 0;
}

void FairShares::charge() {
  const Turns::Busy busy = turns_.busy();
  const ShareLedger::Now now{clock_.now(), busy.earlier, busy.earlier + busy.in_turn};
  const ShareLedger::Work work{
      .tenant = tenant_of(std::exchange(noted_, {})),
      .time = std::min(now.busy - std::exchange(charged_, now.busy), busy.in_event),
      .requests_begun = std::exchange(begun_, 0)};
  if (ledger_.charge(work, now) && !ledger_.knows(tenant_of(last_noted_))) last_noted_ = {};
}

/// Returns true if the bucket is ahead of its share. Otherwise, the request is charged in advance.
bool FairShares::is_ahead(BucketId bucket) {
  const BucketId tenant = tenant_of(bucket);
  if (!ledger_.is_heavy(tenant)) return false;
  if (const auto found = queues_.find(tenant); found != queues_.end() && found->second.size() > 0) {
    return true;
  }
  const ShareLedger::Now now = read_clocks();
  if (ledger_.next_start(tenant) > now.time || !ledger_.has_slice(tenant, now)) return true;
  ledger_.expect_request(tenant, now);
  return false;
}

Result<void> FairShares::wait(const Request& request, std::move_only_function<void()> begin) {
  const BucketId tenant = tenant_of(request.bucket);
  ShareQueue& queue = queues_[tenant];
  Counts& counts = counts_[request.bucket];
  const Instant now = clock_.now();
  const Duration queue_time = ledger_.queue_time(tenant);
  if (queue.is_full(request.whose, waiting_bytes_most_) || request.deadline - now < queue_time) {
    if (request.whose == Whose::client) ++counts.refused;
    counts.held_until = now + limits::held_back_memory;
    return std::unexpected(over_the_share(queue_time));
  }
  ++counts.delayed;
  queue.push(request.whose, {now, std::min(request.deadline, request.window_end), request.bytes,
                             std::move(begin)});
  ledger_.set_queued(tenant, queue.size());
  alarm_.set(queue.next_start(ledger_.next_start(tenant)));
  return {};
}

Backlog FairShares::weigh_write(BucketId bucket, std::size_t bytes, Backlog backlog) {
  const Instant now = clock_.now();
  const WriteShares::Part part = writes_.add(tenant_of(bucket), bytes, now);
  if (backlog != Backlog::clients_wait || part == WriteShares::Part::all) return backlog;
  if (part == WriteShares::Part::small) return Backlog::slowed;
  Counts& counts = counts_[bucket];
  ++counts.refused;
  counts.held_until = now + limits::held_back_memory;
  return backlog;
}

/// Gives each tenant with waiting requests one slice of this turn.
void FairShares::release() {
  // A request that begins may add queues, but only this function erases them.
  for (auto& [tenant, queue] : queues_) {
    while (queue.size() > 0 && release_one(tenant, queue)) continue;
  }
  std::erase_if(queues_, [](const auto& each) { return each.second.size() == 0; });
}

/// Returns false if the tenant's next request has to wait longer.
bool FairShares::release_one(BucketId tenant, ShareQueue& queue) {
  const ShareLedger::Now now = read_clocks();
  if (queue.has_late(now.time)) {
    ShareQueue::Waiting late = queue.take_late();
    ledger_.set_queued(tenant, queue.size());
    late.begin();  // this only refuses the request
    return true;
  }
  const Instant due = queue.next_start(ledger_.next_start(tenant));
  if (due > now.time || !ledger_.has_slice(tenant, now)) {
    alarm_.set(due);
    return false;
  }
  ShareQueue::Waiting next = queue.take_next(now.time);
  ledger_.set_queued(tenant, queue.size());
  if (now.time - next.since >= limits::held_back_wait) {
    counts_[tenant].held_until = now.time + limits::held_back_memory;
  }
  ledger_.expect_request(tenant, now);
  work_for(tenant);
  next.begin();
  end_event();
  return true;
}

bool FairShares::has_waiting() const {
  return std::ranges::any_of(queues_, [](const auto& each) { return each.second.size() > 0; });
}

void FairShares::report(std::map<BucketId, HeldBack>& all) const {
  for (const auto& [bucket, counts] : counts_) {
    HeldBack& out = all[bucket];
    out.bucket = bucket;
    out.delayed = counts.delayed;
    out.refused = counts.refused;
    out.is_over_share = clock_.now() < counts.held_until;
  }
}

}  // namespace coterie::tenants
