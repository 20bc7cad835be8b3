#include "node/service/tenants/share_ledger.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "node/service/tenants/fair_level.h"
#include "node/service/tenants/limits.h"

namespace coterie::tenants {
namespace {

double part_of(Duration part, Duration whole) {
  return static_cast<double>(part.count()) /
         static_cast<double>(std::max(whole, Duration(1)).count());
}

Duration scaled(Duration time, double factor) {
  return std::chrono::duration_cast<Duration>(time * factor);
}

}  // namespace

Duration ShareLedger::Tenant::cost() const {
  return scaled(recent_time, 1 / std::max(recent_requests, 1.0));
}

bool ShareLedger::is_heavy(BucketId tenant) const {
  const auto found = tenants_.find(tenant);
  return found != tenants_.end() && found->second.is_heavy;
}

bool ShareLedger::meet(BucketId tenant, Instant now) {
  // The events of a single tenant are not charged, so its time of use may be old.
  if (!is_shared_ && !tenants_.empty()) tenants_.begin()->second.seen = now;
  tenants_[tenant].seen = now;
  return tenants_.size() > 1 && !std::exchange(is_shared_, true);
}

void ShareLedger::begin_period(const Now& now) {
  period_began_ = now.time;
  busy_before_period_ = now.busy;
}

bool ShareLedger::charge(const Work& work, const Now& now) {
  if (const auto found = tenants_.find(work.tenant); found != tenants_.end()) {
    Tenant& tenant = found->second;
    tenant.seen = now.time;
    tenant.used += work.time;
    tenant.recent_time += work.time;
    tenant.recent_requests += static_cast<double>(work.requests_begun);
    add_work(tenant, tenant.measured, work.time, now.time - work.time, now.busy_before_turn);
  }
  if (now.time - period_began_ < limits::share_period) return false;
  review(now);
  begin_period(now);
  return true;
}

void ShareLedger::review(const Now& now) {
  const Duration period = now.time - period_began_;
  const Duration worked = now.busy - busy_before_period_;
  std::erase_if(tenants_, [&now](const auto& each) {
    return now.time - each.second.seen > limits::tenant_memory && each.second.queued == 0;
  });
  Duration used{};
  std::vector<double> demands;
  for (const auto& [id, tenant] : tenants_) {
    used += tenant.used;
    demands.push_back(tenant.has_waited ? 1 : part_of(tenant.used, period));
  }
  // Some work serves all tenants, such as writing the log at the end of a turn. Nobody is charged
  // for that work. It reduces the capacity, but by at most half.
  level_ = fair_level(std::move(demands),
                      limits::share_capacity * std::clamp(part_of(used, worked), 0.5, 1.0));
  const bool is_busy = part_of(worked, period) >= limits::share_busy_least;
  is_pacing_ = false;
  for (auto& [id, tenant] : tenants_) {
    tenant.is_alone = is_alone(id, tenant, now.time);
    tenant.is_heavy = tenant.queued > 0 ||
                      (is_busy && !tenant.is_alone && part_of(tenant.used, period) >= level_ / 3);
    is_pacing_ |= tenant.is_heavy;
    tenant.has_waited = tenant.queued > 0;
    tenant.used = {};
    tenant.recent_time /= 2;
    tenant.recent_requests /= 2;
  }
  is_shared_ = tenants_.size() > 1 || is_pacing_;
}

/// Returns true if no other tenant has come lately. A tenant with cheap requests counts as alone
/// sooner, because waiting costs it much throughput, and its requests hardly delay others.
bool ShareLedger::is_alone(BucketId id, const Tenant& tenant, Instant now) const {
  const Duration memory = std::clamp<Duration>(tenant.cost() * limits::tenant_memory_requests,
                                               limits::tenant_memory_least, limits::tenant_memory);
  return std::ranges::none_of(tenants_, [&](const auto& other) {
    return other.first != id && now - other.second.seen <= memory;
  });
}

/// Returns the time in which a heavy tenant earns this much work.
Duration ShareLedger::paced(Duration work) const {
  return scaled(work, 1 / level_);
}

/// A tenant with a queue may use the share of the past period, so that it catches up after a long
/// request of another tenant. An idle tenant saves nothing.
void ShareLedger::add_work(const Tenant& tenant, Account& account, Duration work, Instant began,
                           Duration turn) const {
  const Instant earliest = tenant.queued > 0 ? began - limits::share_period : began;
  account.paid_until = std::min(std::max(account.paid_until, earliest) + paced(work),
                                began + work + limits::share_debt_most);
  if (std::exchange(account.turn, turn) != turn) account.in_turn = {};
  account.in_turn += work;
}

void ShareLedger::set_queued(BucketId tenant, std::size_t requests) {
  Tenant& found = tenants_.at(tenant);
  found.queued = requests;
  found.has_waited |= requests > 0;
}

void ShareLedger::expect_request(BucketId tenant, const Now& now) {
  Tenant& found = tenants_.at(tenant);
  add_work(found, found.expected, found.cost(), now.time, now.busy_before_turn);
}

Instant ShareLedger::next_start(BucketId tenant) const {
  const Tenant& found = tenants_.at(tenant);
  if (found.is_alone) return {};
  return std::max(found.measured.paid_until, found.expected.paid_until) - limits::share_burst;
}

bool ShareLedger::has_slice(BucketId tenant, const Now& now) const {
  const Tenant& found = tenants_.at(tenant);
  const auto has_room = [&now](const Account& account) {
    return account.turn != now.busy_before_turn || account.in_turn < limits::share_slice;
  };
  return found.is_alone || (has_room(found.measured) && has_room(found.expected));
}

Duration ShareLedger::queue_time(BucketId tenant) const {
  const Tenant& found = tenants_.at(tenant);
  return paced(found.cost()) * static_cast<std::int64_t>(found.queued);
}

}  // namespace coterie::tenants
