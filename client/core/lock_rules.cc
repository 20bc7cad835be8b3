#include "client/core/lock_rules.h"

#include <string>
#include <system_error>

#include "base/text/text.h"

namespace coterie::client {

Bytes encode(const Lease& lease) {
  return std::to_string(lease.time_to_live.count()) + ' ' + std::to_string(lease.id);
}

std::optional<Lease> decode_lease(BytesView text) {
  const auto [first, second] = cut_at(text, ' ');
  const auto time_ms = whole_number<std::int64_t>(first).value_or(0);
  const auto id = whole_number(second);
  if (!id || time_ms <= 0 || time_ms > lock_time_to_live_most.count()) return std::nullopt;
  return Lease{.time_to_live = std::chrono::milliseconds(time_ms), .id = *id};
}

bool holds_other_data(const Found& lock, const Found& lease) {
  if (!lease.is_present) return lock.is_present;
  return !decode_lease(lease.value) || (lock.is_present && lease.revision < lock.revision);
}

std::unexpected<Error> not_a_lock() {
  return fail(ErrorCode::invalid_argument,
              "the key holds data that is not a lock, and a lock would destroy it; choose another "
              "name, or delete the data");
}

Error cause_of_loss(const std::optional<Error>& earlier, Error latest) {
  // Each renewal has less time than the one before it. So a passed deadline is no news.
  const bool is_late = latest.code == ErrorCode::expired || latest.code == ErrorCode::overloaded;
  if (is_late && earlier) return *earlier;
  if (latest.code == ErrorCode::unknown_outcome || latest.code == ErrorCode::expired) {
    latest.message = "too few nodes have answered its renewals";
  }
  return latest;
}

void Waiter::on_seen(const Found& lock, const Found& lease, Instant now) {
  const bool is_same = lock_revision_ == lock.revision && lease_revision_ == lease.revision;
  lock_revision_ = lock.revision;
  lease_revision_ = lease.revision;
  if (!lock.is_present) {
    takes_at_ = now;
    return;
  }
  if (is_same) return;
  const auto seen = decode_lease(lease.value);
  // If the lease carries this client's id, one of the client's earlier requests already acquired
  // the lock, but the reply was lost or arrived too late.
  const bool is_own = seen && seen->id == own_.id;
  // Another client's lock may be taken over once its lease's time to live has passed.
  takes_at_ = is_own ? now : now + seen.value_or(own_).time_to_live;
}

}  // namespace coterie::client
