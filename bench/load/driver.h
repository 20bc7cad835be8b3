#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "base/env/uv/uv_loop.h"
#include "base/instant.h"
#include "bench/load/tally.h"
#include "bench/protocols/session.h"
#include "bench/workload/arrivals.h"
#include "bench/workload/workload.h"

namespace coterie::bench {

/// One phase of a benchmark: loading records, reading contexts, or the measured run.
struct Phase {
  /// Returns the next operation, or nullopt if there are no more.
  std::function<std::optional<Operation>(Instant begins)> next;
  std::function<Bytes()> next_value;
  /// The end of the warm-up. Operations scheduled before this time run, but are not measured.
  Instant measure_from;
  /// No operation begins at or after this time.
  Instant end = Instant::max();
  /// The start times of operations in an open-loop benchmark. If unset, the benchmark is
  /// closed-loop: an operation starts whenever another one finishes.
  std::optional<Arrivals> arrivals;
  /// The maximum number of operations in flight in an open-loop benchmark. Further operations are
  /// skipped and counted in PhaseTally::unsent.
  std::size_t backlog = 0;
  /// In an open-loop benchmark, an operation is skipped if it falls further behind schedule than
  /// this.
  Duration late_most = std::chrono::hours(1);
};

/// What one driver has measured in a phase. The results of several drivers can be added up.
struct PhaseTally {
  Tally tally;
  /// Operations that were answered during the measured time. Extra reads that only fetch a context
  /// (Kind::resolve) do not count.
  std::uint64_t answered_in_window = 0;
  /// The number of operations that an open-loop benchmark skipped, because Phase::backlog was
  /// reached, Phase::late_most was exceeded, or the session had ended.
  std::uint64_t unsent = 0;
  std::size_t backlog_most = 0;
  /// The longest time from sending an operation to its answer or failure.
  Duration longest_call{};
  /// The longest turn of the event loop since the driver was created. Measured latencies may be
  /// inflated by up to this amount, because the thread notices answers only between turns.
  Duration longest_turn{};
  /// The longest gap between two answers that one driver got after the warm-up.
  Duration longest_pause{};
  /// When the last counted operation was answered.
  Instant last_answer;
  client::Counters counters;
  double cpu_seconds = 0;  // CPU time of the driver's thread

  void add(const PhaseTally& other);
};

/// Runs benchmark operations on a group of connections. The connections act as independent clients
/// that share an event loop. Only one thread at a time may use a driver, but any thread may call
/// take_second() and stop().
class Driver final : private SessionListener {
 public:
  struct Options {
    MakeSession make_session;
    /// The index of this driver's first connection among the connections of all drivers.
    std::size_t first_connection = 0;
    std::size_t connections = 1;
    /// The number of operations in flight per connection in a closed-loop benchmark.
    std::size_t pipeline = 1;
  };

  explicit Driver(const Options& options);
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;
  ~Driver() override;

  /// Waits until all clients are connected or have failed. Returns the first error.
  [[nodiscard]] Result<void> connect();
  /// Runs one phase of the benchmark. Returns when the phase is over and all its operations have
  /// completed.
  [[nodiscard]] PhaseTally run(Phase phase);
  /// Stops run() from starting new operations.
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
