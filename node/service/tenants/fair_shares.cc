#include "node/service/tenants/fair_shares.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/limits.h"
#include "node/service/tenants/limits.h"

namespace coterie::tenants {
namespace {

constexpr auto of_clients = static_cast<std::size_t>(FairShares::Whose::client);
constexpr auto of_peers = static_cast<std::size_t>(FairShares::Whose::peer);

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

/// Work that cannot wait is charged, too, and may use up a tenant's whole share. So the first
/// request of each queue begins after limits::share_wait_most in any case.
Instant FairShares::next_start(BucketId tenant, const Queues& queues) const {
  Instant due = ledger_.next_start(tenant);
  if (const auto& peers = queues.waiting[of_peers]; !peers.empty()) {
    due = std::min(due, peers.front().since + limits::share_wait_most);
  }
  if (const auto& clients = queues.waiting[of_clients]; !clients.empty()) {
    due = std::min(due,
                   std::max(clients.front().since, queues.client_began) + limits::share_wait_most);
  }
  return due;
}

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
  Queues& queues = queues_[tenant];
  Counts& counts = counts_[request.bucket];
  const Instant now = clock_.now();
  const Duration queue_time = ledger_.queue_time(tenant);
  const auto whose = static_cast<std::size_t>(request.whose);
  const bool is_full = queues.waiting.at(whose).size() >= limits::share_waiting_requests ||
                       queues.bytes.at(whose) >= waiting_bytes_most_;
  if (is_full || request.deadline - now < queue_time) {
    if (whose == of_clients) ++counts.refused;
    counts.held_until = now + limits::held_back_memory;
    return std::unexpected(over_the_share(queue_time));
  }
  ++counts.delayed;
  queues.bytes.at(whose) += request.bytes;
  queues.waiting.at(whose).push_back(
      {now, std::min(request.deadline, request.window_end), request.bytes, std::move(begin)});
  ledger_.set_queued(tenant, queues.size());
  alarm_.set(next_start(tenant, queues));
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
  for (auto& [tenant, queues] : queues_) {
    while (queues.size() > 0 && release_one(tenant, queues)) continue;
  }
  std::erase_if(queues_, [](const auto& each) { return each.second.size() == 0; });
}

/// Returns false if the tenant's next request has to wait longer.
bool FairShares::release_one(BucketId tenant, Queues& queues) {
  const ShareLedger::Now now = read_clocks();
  const auto& clients = queues.waiting[of_clients];
  if (!clients.empty() && clients.front().deadline < now.time - limits::share_burst) {
    take_first(tenant, queues, of_clients).begin();  // this only refuses the request
    return true;
  }
  const Instant due = next_start(tenant, queues);
  if (due > now.time || !ledger_.has_slice(tenant, now)) {
    alarm_.set(due);
    return false;
  }
  // The requests of other nodes go first, because their work has begun already.
  const bool is_peer = clients.empty() || (!queues.waiting[of_peers].empty() &&
                                           queues.peers_in_a_row < limits::share_peers_in_a_row);
  queues.peers_in_a_row = is_peer ? queues.peers_in_a_row + 1 : 0;
  if (!is_peer) queues.client_began = now.time;
  Waiting next = take_first(tenant, queues, is_peer ? of_peers : of_clients);
  if (now.time - next.since >= limits::held_back_wait) {
    counts_[tenant].held_until = now.time + limits::held_back_memory;
  }
  ledger_.expect_request(tenant, now);
  work_for(tenant);
  next.begin();
  end_event();
  return true;
}

FairShares::Waiting FairShares::take_first(BucketId tenant, Queues& queues, std::size_t whose) {
  Waiting first = std::move(queues.waiting.at(whose).front());
  queues.waiting.at(whose).pop_front();
  queues.bytes.at(whose) -= first.bytes;
  ledger_.set_queued(tenant, queues.size());
  return first;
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
