#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/ids.h"

namespace coterie::limits {

/// The part of a loop's time, in percent, that background work gets beside clients, and while the
/// clients' requests queue up.
inline constexpr int background_percent = 25;
inline constexpr int background_percent_under_pressure = 5;
/// A shard has clients while it gets this many requests in each period.
inline constexpr std::uint64_t client_period_requests = 10;
inline constexpr auto client_period = std::chrono::milliseconds(250);
/// One turn of the loop begins no further step of background work after this time.
inline constexpr auto background_turn = std::chrono::microseconds(250);
/// Each step costs at least this much, whatever the clock says.
inline constexpr auto background_step_least = std::chrono::microseconds(20);
inline constexpr auto background_pause_most = std::chrono::milliseconds(250);
/// While the disk is behind, a shard takes one step of its own work in this time.
inline constexpr auto backlog_pause = std::chrono::milliseconds(50);

}  // namespace coterie::limits

namespace coterie {

/// Shares a part of one loop's time among all its background work (docs/internals/storage.md,
/// Clients come first). The work uses this class for its timers. A timer that is due then waits for
/// its turn, and the time of its callback is charged. No step waits for ever. Used by one thread.
class BackgroundBudget final : public Timers {
 public:
  using Step = std::move_only_function<void()>;
  struct Parts {
    const Clock& clock;  ///< must not stand still during an event
    Timers& timers;
    std::function<bool()> is_under_pressure;
    std::function<bool()> is_disk_behind;
  };
  /// The reason why steps have waited.
  enum class Hold : std::uint8_t { nothing, clients, disk };

  explicit BackgroundBudget(Parts parts);
  ~BackgroundBudget() override;

  TimerId start(Duration after, Step callback) override;
  void cancel(TimerId id) override;
  /// Returns timers that do not wait for the disk, for work that frees space on it.
  [[nodiscard]] Timers& freeing() { return freeing_; }
  /// Queues a step for which another program waits. Unlike a timer, it does not wait for the disk.
  void serve(Step step);
  /// Charges the background work that the current event has done since `began`.
  void charge(Instant began);

  /// Counts a request of a client. Requests to the buckets of set_restored() do not count.
  void note_request(BucketId bucket) {
    if (restored_.empty() || !is_restored(bucket)) ++requests_;
  }
  void set_restored(std::vector<BucketId> buckets) { restored_ = std::move(buckets); }
  [[nodiscard]] bool has_clients();
  /// Returns what has held steps up within the last second.
  [[nodiscard]] Hold hold() const;

 private:
  struct Timer {
    TimerId inner;  // 0 once the timer is due
    Step callback;
  };

  struct FreeingTimers final : Timers {
    explicit FreeingTimers(BackgroundBudget& of) : budget(of) {}
    TimerId start(Duration after, Step callback) override {
      return budget.add(after, std::move(callback), false);
    }
    void cancel(TimerId id) override { budget.cancel(id); }

    BackgroundBudget& budget;
  };

  [[nodiscard]] bool is_restored(BucketId bucket) const;
  TimerId add(Duration after, Step callback, bool waits_for_disk);
  void on_due(std::uint64_t id, bool waits_for_disk);
  void run();
  [[nodiscard]] Step take_next(Instant now);
  void schedule();

  Parts parts_;
  std::map<std::uint64_t, Timer> timers_;
  std::uint64_t last_id_ = 0;
  std::deque<std::uint64_t> due_;  // may name timers that were cancelled
  std::deque<Step> served_;
  bool is_served_next_ = false;  // the two queues take turns
  bool is_running_ = false;
  Instant ready_at_ = Instant::min();
  Instant timers_ready_at_ = Instant::min();
  Instant held_at_ = Instant::min();  // when a step last had to wait for `ready_at_`
  std::vector<BucketId> restored_;
  std::uint64_t requests_ = 0;  // since `period_began_`
  Instant period_began_;
  bool had_clients_ = false;  // in the period before
  FreeingTimers freeing_{*this};
  Alarm alarm_;
};

}  // namespace coterie
