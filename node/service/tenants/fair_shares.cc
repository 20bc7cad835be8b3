#include "node/service/tenants/fair_shares.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "node/service/tenants/fair_level.h"
#include "node/service/tenants/limits.h"

namespace coterie::tenants {
namespace {

constexpr auto of_clients = static_cast<std::size_t>(FairShares::Whose::client);
constexpr auto of_peers = static_cast<std::size_t>(FairShares::Whose::peer);

double part_of(Duration part, Duration whole) {
  return static_cast<double>(part.count()) /
         static_cast<double>(std::max(whole, Duration(1)).count());
}

Duration scaled(Duration time, double factor) {
  return std::chrono::duration_cast<Duration>(time * factor);
}

}  // namespace

FairShares::FairShares(const Clock& clock, Timers& timers, const Turns& turns,
                       std::size_t shard_bytes)
    : clock_(clock),
      turns_(turns),
      waiting_bytes_most_(shard_bytes / limits::share_waiting_part),
      alarm_(clock, timers, [this] { release(); }) {}

Duration FairShares::Tenant::cost() const {
  return scaled(recent_time, 1 / std::max(recent_requests, 1.0));
}

void FairShares::set_epoch(const Epoch& epoch) {
  const auto id_of = [&epoch](std::string_view name) {
    const Bucket* bucket = epoch.bucket(name);
    return bucket == nullptr ? BucketId{} : bucket->id;
  };
  system_ = id_of(system_bucket_name);
  file_index_ = id_of(file_index_name);
  file_blocks_ = id_of(file_blocks_name);
  std::erase_if(counts_, [&epoch](const auto& each) { return epoch.was_deleted(each.first); });
}

/// The two buckets of the file store are one tenant. The system bucket is no tenant: its id is 0.
BucketId FairShares::tenant_of(BucketId bucket) const {
  if (bucket == system_) return {};
  return bucket == file_blocks_ ? file_index_ : bucket;
}

FairShares::Tenant* FairShares::heavy(BucketId bucket) {
  const auto found = tenants_.find(tenant_of(bucket));
  return found != tenants_.end() && found->second.is_heavy ? &found->second : nullptr;
}

void FairShares::meet(BucketId bucket) {
  const BucketId id = tenant_of(bucket);
  if (id == BucketId{} || id == tenant_of(last_noted_)) return;
  const Instant now = clock_.now();
  // Nothing has refreshed the time of a tenant that was alone.
  if (const auto last = tenants_.find(tenant_of(last_noted_));
      !is_shared_ && last != tenants_.end())
    last->second.seen = now;
  last_noted_ = bucket;
  tenants_[id].seen = now;
  if (is_shared_ || tenants_.size() == 1) return;
  is_shared_ = true;
  const Turns::Busy busy = turns_.busy();
  charged_ = busy_before_period_ = busy.earlier + busy.in_turn;
  period_began_ = now;
  begun_ = 0;
}

/// The work at the end of a turn, such as writing the log, serves all tenants. Nobody is charged
/// for it, but review() leaves room for it.
void FairShares::charge() {
  const Turns::Busy busy = turns_.busy();
  const Duration total = busy.earlier + busy.in_turn;
  const Duration work = std::min(total - std::exchange(charged_, total), busy.in_event);
  const Instant now = clock_.now();
  const auto found = tenants_.find(tenant_of(std::exchange(noted_, {})));
  const auto begun = static_cast<double>(std::exchange(begun_, 0));
  if (found != tenants_.end()) {
    Tenant& tenant = found->second;
    tenant.seen = now;
    tenant.used += work;
    tenant.recent_time += work;
    tenant.recent_requests += begun;
    add_work(tenant, tenant.measured, work, now - work, busy.earlier);
  }
  if (now - period_began_ >= limits::share_period) review(now, total);
}

void FairShares::review(Instant now, Duration busy) {
  const Duration period = now - std::exchange(period_began_, now);
  const Duration worked = busy - std::exchange(busy_before_period_, busy);
  std::erase_if(tenants_, [&](const auto& each) {
    const bool is_gone = now - each.second.seen > limits::tenant_memory;
    if (is_gone && each.second.queued() == 0 && each.first == tenant_of(last_noted_))
      last_noted_ = {};
    return is_gone && each.second.queued() == 0;
  });
  Duration used{};
  std::vector<double> demands;
  for (const auto& [id, tenant] : tenants_) {
    used += tenant.used;
    demands.push_back(tenant.has_waited ? 1 : part_of(tenant.used, period));
  }
  // Uncharged work reduces the capacity, but by at most half.
  level_ = fair_level(std::move(demands),
                      limits::share_capacity * std::clamp(part_of(used, worked), 0.5, 1.0));
  const bool is_busy = part_of(worked, period) >= limits::share_busy_least;
  is_pacing_ = false;
  for (auto& [id, tenant] : tenants_) {
    tenant.is_alone = is_alone(id, tenant, now);
    tenant.is_heavy = tenant.queued() > 0 ||
                      (is_busy && !tenant.is_alone && part_of(tenant.used, period) >= level_ / 3);
    is_pacing_ |= tenant.is_heavy;
    tenant.has_waited = tenant.queued() > 0;
    tenant.used = {};
    tenant.recent_time /= 2;
    tenant.recent_requests /= 2;
  }
  is_shared_ = tenants_.size() > 1 || is_pacing_;
}

/// Small requests lose their batches when they are paced, and they delay others only a little. So
/// they yield for a shorter time, and a rare request to another bucket hardly slows them.
bool FairShares::is_alone(BucketId id, const Tenant& tenant, Instant now) const {
  const Duration memory = std::clamp<Duration>(tenant.cost() * limits::tenant_memory_requests,
                                               limits::tenant_memory_least, limits::tenant_memory);
  return std::ranges::none_of(tenants_, [&](const auto& other) {
    return other.first != id && now - other.second.seen <= memory;
  });
}

/// Returns the time in which a heavy tenant earns this much work.
Duration FairShares::paced(Duration work) const {
  return scaled(work, 1 / level_);
}

/// A tenant saves its share only while it has a queue. It then catches up after a long request of
/// another tenant.
void FairShares::add_work(const Tenant& tenant, Account& account, Duration work, Instant began,
                          Duration turn) const {
  const Instant earliest = tenant.queued() > 0 ? began - limits::share_period : began;
  account.paid_until = std::min(std::max(account.paid_until, earliest) + paced(work),
                                began + work + limits::share_debt_most);
  if (std::exchange(account.turn, turn) != turn) account.in_turn = {};
  account.in_turn += work;
}

void FairShares::expect_request(Tenant& tenant, Instant now) const {
  add_work(tenant, tenant.expected, tenant.cost(), now, turns_.busy().earlier);
}

Instant FairShares::next_start(const Tenant& tenant) const {
  // A tenant that is alone only works off its queue.
  if (tenant.is_alone) return {};
  const Instant paid =
      std::max(tenant.measured.paid_until, tenant.expected.paid_until) - limits::share_burst;
  // Work that cannot wait is charged, too. It may use up the share, so neither queue relies on it.
  Instant due = paid;
  if (const auto& peers = tenant.waiting[of_peers]; !peers.empty()) {
    due = std::min(due, peers.front().since + limits::share_wait_most);
  }
  if (const auto& clients = tenant.waiting[of_clients]; !clients.empty()) {
    due = std::min(due,
                   std::max(clients.front().since, tenant.client_began) + limits::share_wait_most);
  }
  return due;
}

bool FairShares::has_slice(const Tenant& tenant) const {
  const auto has_room = [turn = turns_.busy().earlier](const Account& account) {
    return account.turn != turn || account.in_turn < limits::share_slice;
  };
  return tenant.is_alone || (has_room(tenant.measured) && has_room(tenant.expected));
}

bool FairShares::is_ahead(BucketId bucket) {
  Tenant* tenant = heavy(bucket);
  if (tenant == nullptr) return false;
  const Instant now = clock_.now();
  if (tenant->queued() > 0 || next_start(*tenant) > now || !has_slice(*tenant)) return true;
  expect_request(*tenant, now);
  return false;
}

Result<void> FairShares::wait(const Request& request, std::move_only_function<void()> begin) {
  Tenant& tenant = tenants_.at(tenant_of(request.bucket));
  Counts& counts = counts_[request.bucket];
  const Instant now = clock_.now();
  const Duration wait = paced(tenant.cost()) * static_cast<std::int64_t>(tenant.queued());
  const auto whose = static_cast<std::size_t>(request.whose);
  const bool is_full = tenant.waiting.at(whose).size() >= limits::share_waiting_requests ||
                       tenant.waiting_bytes.at(whose) >= waiting_bytes_most_;
  if (is_full || request.deadline - now < wait) {
    if (whose == of_clients) ++counts.refused;
    counts.held_until = now + limits::held_back_memory;
    const auto pause = std::chrono::ceil<std::chrono::milliseconds>(
        std::clamp<Duration>(wait / 2, limits::queue_delay_target, std::chrono::seconds(1)));
    return std::unexpected(
        Error{.code = ErrorCode::overloaded,
              .message = "this node is busy, and the bucket uses more than its share; nothing was "
                         "executed",
              .retry_after_ms = static_cast<std::uint32_t>(pause.count())});
  }
  ++counts.delayed;
  tenant.has_waited = true;
  tenant.waiting_bytes.at(whose) += request.bytes;
  tenant.waiting.at(whose).push_back(
      {now, std::min(request.deadline, request.window_end), request.bytes, std::move(begin)});
  alarm_.set(next_start(tenant));
  return {};
}

/// Gives each tenant with waiting requests one slice. A tenant is never erased while it has any.
void FairShares::release() {
  std::vector<BucketId> ids;
  for (const auto& [id, tenant] : tenants_) {
    if (tenant.queued() > 0) ids.push_back(id);
  }
  for (const BucketId id : ids) {
    for (auto found = tenants_.find(id); found != tenants_.end() && found->second.queued() > 0;
         found = tenants_.find(id)) {
      Tenant& tenant = found->second;
      const Instant now = clock_.now();
      const auto& clients = tenant.waiting[of_clients];
      if (!clients.empty() && clients.front().deadline < now - limits::share_burst) {
        take_first(tenant, of_clients).begin();  // this only refuses the request
        continue;
      }
      if (next_start(tenant) > now || !has_slice(tenant)) {
        alarm_.set(next_start(tenant));
        break;
      }
      begin_next(id, tenant, now);
    }
  }
}

FairShares::Waiting FairShares::take_first(Tenant& tenant, std::size_t whose) {
  Waiting first = std::move(tenant.waiting.at(whose).front());
  tenant.waiting.at(whose).pop_front();
  tenant.waiting_bytes.at(whose) -= first.bytes;
  return first;
}

/// The requests of other nodes go first, because their work has begun already.
void FairShares::begin_next(BucketId bucket, Tenant& tenant, Instant now) {
  const bool is_peer =
      tenant.waiting[of_clients].empty() ||
      (!tenant.waiting[of_peers].empty() && tenant.peers_in_a_row < limits::share_peers_in_a_row);
  tenant.peers_in_a_row = is_peer ? tenant.peers_in_a_row + 1 : 0;
  if (!is_peer) tenant.client_began = now;
  Waiting next = take_first(tenant, is_peer ? of_peers : of_clients);
  if (now - next.since >= limits::held_back_wait) {
    counts_[bucket].held_until = now + limits::held_back_memory;
  }
  expect_request(tenant, now);
  work_for(bucket);
  next.begin();
  end_event();
}

bool FairShares::has_waiting() const {
  return std::ranges::any_of(tenants_, [](const auto& each) { return each.second.queued() > 0; });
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
