#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "base/env/uv_loop.h"
#include "base/instant.h"
#include "bench/arrivals.h"
#include "bench/session.h"
#include "bench/tally.h"
#include "bench/workload.h"

namespace coterie::bench {

/// One phase of a benchmark: loading records, reading contexts, or the measured run.
struct Phase {
  /// Returns the next operation, or nullopt if there are no more.
  std::function<std::optional<Operation>(Instant begins)> next;
  std::function<Bytes()> next_value;
  /// Operations that are due before this time are performed, but not counted.
  Instant measure_from;
  /// No operation begins at or after this time.
  Instant end = Instant::max();
  /// Set for an open loop, in which operations begin at given times. If it is empty, the loop is
  /// closed: an operation begins whenever another one has ended.
  std::optional<Arrivals> arrivals;
  /// The highest number of operations that an open loop may have in progress. Further operations
  /// are not sent; PhaseTally::unsent counts them.
  std::size_t backlog = 0;
  /// If an operation of an open loop is late by more than this, it is not sent.
  Duration late_most = std::chrono::hours(1);
};

/// What one driver has measured in a phase. The results of several drivers can be added up.
struct PhaseTally {
  Tally tally;
  /// Operations that were answered during the measured time. Extra reads that only fetch a context
  /// (Kind::resolve) do not count.
  std::uint64_t answered_in_window = 0;
  /// The number of operations that an open loop did not send. The possible reasons are a full
  /// Phase::backlog, a delay above Phase::late_most, and a session that has ended.
  std::uint64_t unsent = 0;
  std::size_t backlog_most = 0;
  /// The longest time from sending an operation to its answer or failure.
  Duration longest_call{};
  /// The longest turn of the event loop since the driver was made. Measured latencies may be too
  /// high by up to this time, because the thread notices an answer only when a turn ends.
  Duration longest_turn{};
  /// The longest gap between two answers that one driver got after the warm-up.
  Duration longest_pause{};
  /// When the last counted operation was answered.
  Instant last_answer;
  client::Counters counters;
  double cpu_seconds = 0;  // CPU time of the driver's thread

  void add(const PhaseTally& other);
};

/// Performs operations on the connections of one thread. The connections are independent clients
/// that share an event loop. Only one thread at a time may use a driver, but any thread may call
/// take_second() and stop().
class Driver final : private SessionListener {
 public:
  struct Options {
    MakeSession make_session;
    /// The number of this driver's first connection. The connections of a run are numbered across
    /// all its drivers.
    std::size_t first_connection = 0;
    std::size_t connections = 1;
    /// How many operations each connection has in progress in a closed loop.
    std::size_t pipeline = 1;
  };

  explicit Driver(const Options& options);
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;
  ~Driver() override;

  /// Waits until all clients are connected or have failed. Returns the first error.
  [[nodiscard]] Result<void> connect();
  /// Performs the phase. Returns when the phase is over and all its operations have ended.
  [[nodiscard]] PhaseTally run(Phase phase);
  /// Makes run() begin no further operations.
  void stop() { is_stopped_.store(true); }
  /// Returns the results of the operations that ended since the last call of this function,
  /// including those of the warm-up.
  [[nodiscard]] Tally take_second();

 private:
  struct Slot {
    std::unique_ptr<Session> session;
    std::size_t in_progress = 0;
  };

  [[nodiscard]] Bytes next_value() override { return phase_.next_value(); }
  void on_answered(const Flight& flight, bool is_missing) override;
  void on_failed(const Flight& flight, const Error& error) override;
  void follow_up(const Flight& flight, Kind kind) override;

  void fill(std::size_t slot);
  void on_arrival();
  bool begin(std::size_t slot, Instant begins);
  void note_call(const Flight& flight, Instant now);
  void end(const Flight& flight);
  void expire();
  [[nodiscard]] bool is_over(Instant now) const;
  [[nodiscard]] client::Counters counters() const;

  Options options_;
  UvLoop loop_;
  std::vector<Slot> slots_;
  std::atomic<bool> is_stopped_ = false;

  Phase phase_;
  PhaseTally tally_;
  bool is_exhausted_ = false;
  std::size_t in_progress_ = 0;
  std::size_t next_slot_ = 0;
  Instant expired_;
  std::move_only_function<void(Instant)> arm_;

  std::mutex mutex_;
  Tally second_;
};

}  // namespace coterie::bench
