#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "bench/verify/admin.h"
#include "bench/verify/caller.h"
#include "bench/verify/settings.h"

namespace coterie::bench::verify {

/// How far the timestamps of two nodes may differ. The nodes of a local cluster share a clock.
/// Other nodes keep within half a second of their agreed time.
inline constexpr Micros local_clock_error = 50'000;
inline constexpr Micros cluster_clock_error = 1'000'000 + local_clock_error;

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

/// The clients of all workloads, each with its own thread and its own connections. If there are
/// HTTP ports, every second client uses them.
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

  /// Returns null if the run uses no HTTP.
  [[nodiscard]] HttpPorts* http_ports() { return http_ports_ ? &*http_ports_ : nullptr; }
  [[nodiscard]] std::vector<Area*> areas_of(Workload workload) const;
  /// Returns a further client, with the number 0, that asks only this HTTP port.
  [[nodiscard]] Caller caller_at(const std::string& address);

 private:
  struct Team {
    Workload workload = Workload::siblings;
    std::vector<Area*> areas{};
    std::deque<Caller> callers{};
    Micros phase = 0;  ///< when its ticks begin
    std::vector<std::pair<Area*, std::uint32_t>> written_keys{};
    std::atomic<std::size_t> next_written_key = 0;
  };

  [[nodiscard]] Result<void> connect_http(client::Options options);
  [[nodiscard]] Result<void> wait_for_buckets();
  [[nodiscard]] Micros next_turn(const Team& team, Micros turn, std::uint64_t requests) const;
  void wait_for_turn(Caller& caller, Micros turn, const std::stop_token& stop) const;
  void work(const Team& team, Caller& caller, const std::stop_token& stop) const;
  void read_written_keys(Team& team, Caller& caller, const std::atomic<bool>& interrupted) const;

  const Settings& settings_;
  Recorder& recorder_;
  Micros tick_;  ///< each client may make one request in this time
  std::deque<Area> areas_;
  SessionShelf shelf_;
  std::optional<HttpPorts> http_ports_;
  std::deque<Team> teams_;
  std::vector<std::jthread> threads_;
};

}  // namespace coterie::bench::verify
