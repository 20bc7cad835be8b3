#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "bench/compare/server_process.h"
#include "bench/load/settings.h"
#include "bench/protocols/session.h"
#include "bench/protocols/wire_session.h"
#include "bench/workload/key_space.h"

namespace coterie::bench {

/// Where and how to start a system.
struct Place {
  std::string directory;   // an existing directory for data and logs
  std::string node;        // the path of coterie-node
  std::size_t shards = 1;  // number of shards of each Coterie node
};

/// Returns a factory for client sessions with a system, given the benchmark's settings.
using SessionsOf = std::function<MakeSession(const Settings& settings, KeySpace& space)>;
/// Each session sends all its operations over one connection to a server, as a pipeline.
[[nodiscard]] SessionsOf sessions_to(WireTarget target);
/// Each session has a pool, with one connection for each operation in progress.
[[nodiscard]] SessionsOf pooled_sessions_to(WireTarget target);

/// A system under test that is running on this machine. The destructor stops its processes.
struct RunningSystem {
  RunningSystem() = default;
  RunningSystem(RunningSystem&&) = default;
  RunningSystem& operator=(RunningSystem&&) = delete;
  ~RunningSystem();

  std::vector<std::unique_ptr<ServerProcess>> processes;
  SessionsOf sessions;

  /// Starts one more server process. Its log file is in `place.directory`.
  [[nodiscard]] Result<void> add(const std::vector<std::string>& command, const Place& place);
  [[nodiscard]] std::vector<int> pids() const;
};

/// The longest time that the servers of a system may need to start.
inline constexpr double ready_seconds = 60;
/// Returns the system once `is_ready` returns true. Fails as wait_until_ready() does.
[[nodiscard]] Result<RunningSystem> when_ready(RunningSystem running,
                                               const std::function<bool()>& is_ready);

/// A system that can be measured, such as etcd or a Coterie cluster.
struct System {
  std::string_view name;
  std::string_view title;    // the display name, including the relevant settings
  std::string_view program;  // empty if coterie-bench itself is the server
  std::string_view package;  // empty for Coterie
  Result<RunningSystem> (*start)(const System& system, const Place& place);
  bool is_from_conda = false;  // true if the package is in conda-forge, and not in Debian
};

/// Returns all systems, in the order in which they appear in the benchmark results.
[[nodiscard]] const std::vector<System>& all_systems();
/// Returns the systems in a comma-separated list of names. "redis-aof", "coterie", "all",
/// "replicated" and "everything" each select several systems. Returns an error if a name is
/// unknown.
[[nodiscard]] Result<std::vector<System>> systems_named(std::string_view names);
/// Returns why the system cannot be started on this machine, and what to do about it. Returns an
/// empty string if it can be started.
[[nodiscard]] std::string why_not(const System& system, const Place& place);

[[nodiscard]] Result<RunningSystem> start_redis(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_redis_cluster(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_redis_replicas(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_mongodb(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_couchdb(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_floor(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_memcached(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_etcd(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_coterie(const System& system, const Place& place);

}  // namespace coterie::bench
