#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "bench/compare/server_process.h"
#include "bench/load/settings.h"
#include "bench/protocols/session.h"
#include "bench/workload/key_space.h"

namespace coterie::bench {

/// Where and how to start a system.
struct Place {
  std::string directory;   // an existing directory for data and logs
  std::string node;        // the path of coterie-node
  std::size_t shards = 1;  // number of shards of each Coterie node
};

/// A system under test that is running on this machine. The destructor stops its processes.
struct RunningSystem {
  RunningSystem() = default;
  RunningSystem(RunningSystem&&) = default;
  RunningSystem& operator=(RunningSystem&&) = delete;
  ~RunningSystem();

  std::vector<std::unique_ptr<ServerProcess>> processes;
  /// Returns a factory for client sessions with this system, given the benchmark's settings.
  std::function<MakeSession(const Settings& settings, KeySpace& space)> sessions;

  [[nodiscard]] std::vector<int> pids() const;
};

/// A system that can be measured, such as etcd or a Coterie cluster.
struct System {
  std::string_view name;
  std::string_view title;  // the display name, including the relevant settings
  std::string_view program;
  std::string_view package;  // name of the Debian package; empty for Coterie
  Result<RunningSystem> (*start)(const System& system, const Place& place);
};

/// Returns all systems, in the order in which they appear in the benchmark results.
[[nodiscard]] const std::vector<System>& all_systems();
/// Returns the systems in a comma-separated list of names. "redis-aof" and "coterie" each select
/// two systems, and "all" selects every system. Returns an error if a name is unknown.
[[nodiscard]] Result<std::vector<System>> systems_named(std::string_view names);
/// Returns why the system cannot be started on this machine, and what to do about it. Returns an
/// empty string if it can be started.
[[nodiscard]] std::string why_not(const System& system, const Place& place);

[[nodiscard]] Result<RunningSystem> start_redis(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_redis_cluster(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_memcached(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_etcd(const System& system, const Place& place);
[[nodiscard]] Result<RunningSystem> start_coterie(const System& system, const Place& place);

}  // namespace coterie::bench
