#include "node/common/background_budget.h"

#include <algorithm>
#include <utility>

namespace coterie {
namespace {

/// Timers ring up to a millisecond late. The next pause is shorter by that delay.
constexpr auto timer_delay = std::chrono::milliseconds(1);
constexpr auto steps_a_turn = limits::background_turn / limits::background_step_least;

}  // namespace

BackgroundBudget::BackgroundBudget(Parts parts)
    : parts_(std::move(parts)),
      period_began_(parts_.clock.now()),
      alarm_(parts_.clock, parts_.timers, [this] { run(); }) {}

BackgroundBudget::~BackgroundBudget() {
  for (const auto& [id, timer] : timers_) parts_.timers.cancel(timer.inner);
}

TimerId BackgroundBudget::start(Duration after, Step callback) {
  return add(after, std::move(callback), true);
}

TimerId BackgroundBudget::add(Duration after, Step callback, bool waits_for_disk) {
  const std::uint64_t id = ++last_id_;
  timers_[id] = {.inner = parts_.timers.start(
                     after, [this, id, waits_for_disk] { on_due(id, waits_for_disk); }),
                 .callback = std::move(callback)};
  return TimerId{id};
}

void BackgroundBudget::cancel(TimerId id) {
  const auto timer = timers_.extract(id.value);
  if (timer) parts_.timers.cancel(timer.mapped().inner);
}

void BackgroundBudget::on_due(std::uint64_t id, bool waits_for_disk) {
  timers_.at(id).inner = {};
  if (waits_for_disk) {
    due_.push_back(id);
  } else {
    served_.emplace_back([this, id] {
      if (const auto timer = timers_.extract(id)) timer.mapped().callback();
    });
  }
  alarm_.is_running() ? schedule() : run();
}

void BackgroundBudget::serve(Step step) {
  served_.push_back(std::move(step));
  if (!is_running_) schedule();
}

void BackgroundBudget::run() {
  is_running_ = true;
  const Instant end = parts_.clock.now() + limits::background_turn;
  for (auto left = steps_a_turn; left > 0; --left) {
    const Instant now = parts_.clock.now();
    Step step = now < ready_at_ || now > end ? nullptr : take_next(now);
    if (!step) break;
    step();
    charge(now);
  }
  is_running_ = false;
  schedule();
}

BackgroundBudget::Step BackgroundBudget::take_next(Instant now) {
  while (!due_.empty() && !timers_.contains(due_.front())) due_.pop_front();
  const bool has_timer = !due_.empty() && now >= timers_ready_at_;
  Step step;
  if (!served_.empty() && (is_served_next_ || !has_timer)) {
    step = std::move(served_.front());
    served_.pop_front();
  } else if (has_timer) {
    step = std::move(timers_.extract(due_.front()).mapped().callback);
    due_.pop_front();
    if (parts_.is_disk_behind()) timers_ready_at_ = now + limits::backlog_pause;
  }
  is_served_next_ = !is_served_next_;
  return step;
}

void BackgroundBudget::schedule() {
  if (served_.empty() && due_.empty()) return;
  if (const Instant now = parts_.clock.now(); now < ready_at_) held_at_ = now;
  alarm_.set(served_.empty() ? std::max(ready_at_, timers_ready_at_) : ready_at_);
}

void BackgroundBudget::charge(Instant began) {
  const bool is_pressed = parts_.is_under_pressure();
  if (!has_clients() && !is_pressed) return;
  const Instant now = parts_.clock.now();
  const Duration took = std::max<Duration>(now - began, limits::background_step_least);
  const Duration with_pause =
      took * 100 /
      (is_pressed ? limits::background_percent_under_pressure : limits::background_percent);
  ready_at_ = std::min<Instant>(std::max<Instant>(ready_at_, began - timer_delay) + with_pause,
                                now + limits::background_pause_most);
}

bool BackgroundBudget::has_clients() {
  const Instant now = parts_.clock.now();
  const auto periods = static_cast<std::uint64_t>((now - period_began_) / limits::client_period);
  if (periods > 0) {
    had_clients_ = std::exchange(requests_, 0) >= periods * limits::client_period_requests;
    period_began_ = now;
  }
  return had_clients_ || requests_ >= limits::client_period_requests;
}

bool BackgroundBudget::is_restored(BucketId bucket) const {
  return std::ranges::count(restored_, bucket) != 0;
}

BackgroundBudget::Hold BackgroundBudget::hold() const {
  const Instant lately = parts_.clock.now() - std::chrono::seconds(1);
  if (timers_ready_at_ > lately) return Hold::disk;
  return held_at_ > lately ? Hold::clients : Hold::nothing;
}

}  // namespace coterie
