#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "bench/workload/arrivals.h"
#include "bench/workload/workload.h"
#include "client/options.h"
#include "tools/cli/access.h"

namespace coterie::bench {

inline constexpr std::uint64_t records_most = 200'000'000;
inline constexpr std::size_t connections_most = 10'000;
inline constexpr std::size_t threads_most = 64;
inline constexpr std::size_t backlog_default = 10'000;
inline constexpr std::size_t backlog_most = 10'000'000;
/// The time limit of a benchmark run that has --count but no --duration.
inline constexpr std::chrono::hours count_run_most{1};

/// The settings of a benchmark run. The default values are also the command-line defaults.
struct Settings {
  std::vector<Address> seeds = {{.host = "127.0.0.1", .port = 7400}};
  tool::Access access = {};
  std::string protocol = "coterie";  // see the option --protocol
  std::string bucket = "default";
  std::string key_prefix = "bench";
  std::uint64_t records = 100'000;
  ValueSizes values;
  Mix mix = {.read = 0.5, .update = 0.5};
  std::string workload;  // the letter of a YCSB workload, or empty
  /// True if each write adds 1 to its record instead of putting a value.
  bool is_adding = false;

  std::size_t connections = 50;
  std::size_t pipeline = 1;
  std::size_t threads = 1;
  /// The number of operations to start per second, whether or not earlier ones have finished (open
  /// loop). If unset, an operation starts whenever another one finishes (closed loop).
  std::optional<double> rate;
  Arrivals::Process process = Arrivals::Process::poisson;
  std::size_t backlog = backlog_default;
  /// The maximum number of requests in flight per client. 0 means effectively unlimited.
  std::size_t in_flight = 0;

  bool is_loading = false;
  /// The time limit for loading records, or 0 for no limit. If it is reached, the benchmark uses
  /// the records loaded so far.
  std::chrono::milliseconds load_most{0};
  /// Whether to read the context of every record before the benchmark starts, so that its puts
  /// replace the stored values instead of adding siblings.
  bool is_learning = false;
  bool is_running = true;
  std::chrono::milliseconds warm_up{2000};
  std::chrono::milliseconds duration{10'000};
  /// The run ends after this many measured operations. 0 means that only `duration` ends it.
  std::uint64_t count = 0;

  client::Quorum r;
  client::Quorum w;
  bool has_sessions = false;  ///< each connection is one client::Session
  std::string site;
  std::chrono::milliseconds deadline{5000};
  std::uint64_t random_seed = 1;
  std::vector<int> server_pids;

  bool is_json = false;
  /// Whether to print a progress line to standard error every second.
  bool has_progress = false;
};

/// Returns how many connections `thread` gets. The connections are spread evenly over the threads.
[[nodiscard]] inline std::size_t connections_of(const Settings& settings, std::size_t thread) {
  return settings.connections / settings.threads +
         (thread < settings.connections % settings.threads ? 1 : 0);
}

}  // namespace coterie::bench
