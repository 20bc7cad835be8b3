#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "base/env/clock.h"
#include "base/env/mailbox.h"
#include "base/env/timers.h"
#include "base/env/turns.h"
#include "tests/sim/env/world.h"

namespace coterie::sim {

class SimClock final : public Clock {
 public:
  SimClock(SimWorld& world, NodeIndex node) : world_(world), node_(node) {}
  [[nodiscard]] Instant now() const override { return world_.now(); }
  /// Returns the time of the node's wall clock. Virtual time begins in 2026. The node's clock may
  /// be wrong by `wall_skew`.
  [[nodiscard]] WallTime wall_now() const override;

 private:
  SimWorld& world_;
  NodeIndex node_;
};

class SimTimers final : public Timers {
 public:
  SimTimers(SimWorld& world, NodeIndex node) : world_(world), life_(world.life(node)) {}
  SimTimers(const SimTimers&) = delete;
  SimTimers& operator=(const SimTimers&) = delete;
  ~SimTimers() override;

  TimerId start(Duration after, std::move_only_function<void()> callback) override;
  void cancel(TimerId id) override;

 private:
  SimWorld& world_;
  Life life_;
  std::set<TimerId> running_;
};

/// Turns of an event loop. In the simulation, each event is a turn of its own and takes no time.
/// But busy() reports `event_cost` for each event in which it is called, so that a shard can seem
/// busy.
class SimTurns final : public Turns {
 public:
  SimTurns(const SimWorld& world, Duration event_cost) : world_(world), event_cost_(event_cost) {}
  [[nodiscard]] Instant began() const override { return world_.now(); }
  [[nodiscard]] Instant waits_since() const override { return world_.now(); }
  [[nodiscard]] Busy busy() const override {
    if (std::exchange(last_event_, world_.events_run()) != world_.events_run()) {
      earlier_ += event_cost_;
    }
    return {earlier_, event_cost_, event_cost_};
  }

 private:
  const SimWorld& world_;
  Duration event_cost_;
  mutable std::uint64_t last_event_ = 0;
  mutable Duration earlier_{};
};

class SimMailbox final : public Mailbox {
 public:
  SimMailbox(SimWorld& world, NodeIndex node, std::size_t capacity)
      : world_(world), life_(world.life(node)), capacity_(capacity) {}
  SimMailbox(const SimMailbox&) = delete;
  SimMailbox& operator=(const SimMailbox&) = delete;
  ~SimMailbox() override;

  [[nodiscard]] bool post(std::move_only_function<void()> task) override;

 private:
  SimWorld& world_;
  Life life_;
  std::size_t capacity_;
  std::set<EventId> waiting_;
};

}  // namespace coterie::sim
