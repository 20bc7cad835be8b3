#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "bench/verify/admin.h"
#include "bench/verify/caller.h"
#include "bench/verify/settings.h"

namespace coterie::bench::verify {

struct PlannedPart {
  Part part{};
  BucketKind bucket_kind = BucketKind::siblings;
  std::string bucket{};
  client::Quorum r{};
  client::Quorum w{};
};

/// Returns the parts of the chosen workloads, in a cluster with this many copies of each record.
/// The names of their buckets begin with `prefix`.
[[nodiscard]] std::vector<PlannedPart> plan_parts(const Settings& settings, std::uint32_t copies,
                                                  const std::string& prefix, const Say& say);

/// The clients of all workloads, each with its own thread and its own connections.
class Clients {
 public:
  Clients(const Settings& settings, const std::vector<PlannedPart>& parts, Recorder& recorder);

  /// Connects all clients, and waits until they know their buckets.
  [[nodiscard]] Result<void> connect();
  void start();
  /// Returns when the requests in progress have ended.
  void stop();
  /// Reads each key that `history` may have written. Gives up if no read succeeds for some time.
  void read_finally(const History& history, const std::atomic<bool>& interrupted);

 private:
  struct Team {
    Workload workload = Workload::siblings;
    std::vector<Area*> areas{};
    std::deque<Caller> callers{};
    Micros phase = 0;  ///< when its ticks begin
    std::vector<std::uint32_t> written_keys{};
    std::atomic<std::size_t> next_written_key = 0;
  };

  [[nodiscard]] Micros next_turn(const Team& team, Micros turn, std::uint64_t requests) const;
  void wait_for_turn(Caller& caller, Micros turn, const std::stop_token& stop) const;
  void work(const Team& team, Caller& caller, const std::stop_token& stop) const;
  void read_written_keys(Team& team, Caller& caller, const std::atomic<bool>& interrupted) const;

  const Settings& settings_;
  Recorder& recorder_;
  Micros tick_;  ///< each client may make one request in this time
  std::deque<Area> areas_;
  SessionShelf shelf_;
  std::deque<Team> teams_;
  std::vector<std::jthread> threads_;
};

}  // namespace coterie::bench::verify
