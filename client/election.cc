#include "client/election.h"

#include <algorithm>
#include <thread>

#include "base/env/posix/system.h"
#include "base/limits.h"
#include "client/core/lock_rules.h"

namespace coterie::client {
namespace {

using namespace std::chrono_literals;

Batch reading(const LockOptions& options, std::optional<std::uint64_t> after_revision = {}) {
  return {.bucket = options.bucket,
          .partition_key = options.name,
          .steps = {Change::read({}), Change::read(Bytes(lease_sort_key))},
          .after_revision = after_revision};
}

Result<std::optional<Leader>> leader_of(const Applied& found) {
  const Found& lock = found.records[0];
  if (holds_other_data(lock, found.records[1])) return not_a_lock();
  if (!lock.is_present) return std::nullopt;
  return Leader{.value = lock.value, .token = lock.revision};
}

}  // namespace

Result<Lock> Election::campaign(Bytes value) const {
  LockOptions options = options_;
  options.holder = std::move(value);
  return Lock::acquire(std::move(options));
}

Result<std::optional<Leader>> Election::leader(Client& client) const {
  const auto found = client.apply(reading(options_));
  if (!found) return std::unexpected(found.error());
  return leader_of(*found);
}

Result<std::optional<Leader>> Election::next_leader(Client& client, std::uint64_t known,
                                                    std::chrono::milliseconds at_most) const {
  constexpr std::chrono::milliseconds longest_watch = 10s;
  // Cap the timeout, because a value such as milliseconds::max() would overflow below.
  at_most = std::clamp<std::chrono::milliseconds>(at_most, 0ms, limits::time_to_live_most);
  const SystemClock clock;
  const Instant began = clock.now();
  std::optional<std::uint64_t> revision;
  for (;;) {
    const Duration left = at_most - (clock.now() - began);
    const auto time =
        std::clamp<Duration>(left + limits::register_watch_margin, 200ms, longest_watch);
    const auto found =
        client.apply(reading(options_, revision),
                     {.deadline = std::chrono::ceil<std::chrono::milliseconds>(time)});
    if (!found) {
      if (!may_retry(found.error()) || clock.now() - began >= at_most) {
        return std::unexpected(found.error());
      }
      std::this_thread::sleep_for(100ms);
      continue;
    }
    auto leader = leader_of(*found);
    if (!leader || (*leader && (*leader)->token != known)) return leader;
    if (clock.now() - began >= at_most) return std::nullopt;
    revision = found->revision;
  }
}

}  // namespace coterie::client
