#include "bench/compare/systems.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/text/text.h"

namespace coterie::bench {
namespace {

constexpr std::array<System, 13> known_systems{{
    {.name = "redis",
     .title = "Redis, one copy, in memory",
     .program = "redis-server",
     .package = "redis-server",
     .start = start_redis},
    {.name = "redis-everysec",
     .title = "Redis, one copy, synced every second",
     .program = "redis-server",
     .package = "redis-server",
     .start = start_redis},
    {.name = "redis-always",
     .title = "Redis, one copy, synced before each answer",
     .program = "redis-server",
     .package = "redis-server",
     .start = start_redis},
    {.name = "redis-cluster",
     .title = "Redis cluster, three masters, one copy, in memory",
     .program = "redis-server",
     .package = "redis-server",
     .start = start_redis_cluster},
    {.name = "memcached",
     .title = "memcached, one copy, in memory",
     .program = "memcached",
     .package = "memcached",
     .start = start_memcached},
    {.name = "etcd",
     .title = "etcd, three peers, Raft, synced, through gRPC",
     .program = "etcd",
     .package = "etcd-server",
     .start = start_etcd},
    {.name = "coterie-interval",
     .title = "Coterie, three peers, quorum, synced at most 100 ms later",
     .program = "coterie-node",
     .package = "",
     .start = start_coterie},
    {.name = "coterie-commit",
     .title = "Coterie, three peers, quorum, synced before each answer",
     .program = "coterie-node",
     .package = "",
     .start = start_coterie},
    {.name = "coterie-redis",
     .title = "Coterie, three peers, linearizable, synced, at the Redis port of one peer",
     .program = "coterie-node",
     .package = "",
     .start = start_coterie},
    {.name = "mongodb",
     .title = "MongoDB, three members, w=majority, j=true, majority reads at the primary",
     .program = "mongod",
     .package = "mongodb",
     .start = start_mongodb,
     .is_from_conda = true},
    {.name = "couchdb",
     .title = "CouchDB, three nodes, n=3, quorums of two, synced before each answer",
     .program = "couchdb",
     .package = "couchdb",
     .start = start_couchdb,
     .is_from_conda = true},
    {.name = "redis-replicas",
     .title = "Redis with two replicas, all synced; it does not wait for the replicas",
     .program = "redis-server",
     .package = "redis-server",
     .start = start_redis_replicas},
    {.name = "floor",
     .title = "The floor: only the messages, logs and syncs of three copies with quorums of two",
     .program = "",
     .package = "",
     .start = start_floor},
}};

/// A name that stands for several systems.
struct SystemGroup {
  std::string_view name;
  std::string_view members;
};
constexpr std::array system_groups{
    SystemGroup{"redis-aof", "redis-everysec redis-always"},
    SystemGroup{"coterie", "coterie-interval coterie-commit"},
    // Scripts rely on what "all" measures, so it does not grow.
    SystemGroup{"all",
                "redis redis-everysec redis-always redis-cluster memcached etcd coterie-interval "
                "coterie-commit"},
    SystemGroup{"replicated", "coterie-commit coterie-redis mongodb couchdb redis-replicas floor"},
};

bool stands_for(std::string_view name, const System& system) {
  const auto group = std::ranges::find(system_groups, name, &SystemGroup::name);
  if (group == system_groups.end()) return name == "everything" || name == system.name;
  const auto members = pieces_of(group->members, ' ');
  return std::ranges::find(members, system.name) != members.end();
}

// The usual clients of the systems with pools have no short timeout. With hundreds of operations in
// progress, one of them may wait for seconds.
constexpr std::chrono::milliseconds pooled_deadline = std::chrono::minutes(1);

}  // namespace

SessionsOf sessions_to(WireTarget target) {
  return [target = std::move(target)](const Settings& settings, KeySpace& space) mutable {
    target.deadline = settings.deadline;
    return wire_sessions(target, space);
  };
}

SessionsOf pooled_sessions_to(WireTarget target) {
  target.deadline = pooled_deadline;
  return [target = std::move(target)](const Settings& settings, KeySpace& space) mutable {
    target.pool = settings.pipeline;
    return wire_sessions(target, space);
  };
}

RunningSystem::~RunningSystem() {
  for (const auto& process : processes) process->ask_to_end();
}

Result<void> RunningSystem::add(const std::vector<std::string>& command, const Place& place) {
  auto process =
      ServerProcess::start(command, place.directory + "/log-" + std::to_string(processes.size()));
  if (!process) return std::unexpected(process.error());
  processes.push_back(std::move(*process));
  return {};
}

std::vector<int> RunningSystem::pids() const {
  std::vector<int> out;
  for (const auto& process : processes) out.push_back(process->pid());
  return out;
}

Result<RunningSystem> when_ready(RunningSystem running, const std::function<bool()>& is_ready) {
  if (auto ready = wait_until_ready(running.processes, is_ready, ready_seconds); !ready) {
    return std::unexpected(ready.error());
  }
  return running;
}

const std::vector<System>& all_systems() {
  static const std::vector<System> systems(known_systems.begin(), known_systems.end());
  return systems;
}

Result<std::vector<System>> systems_named(std::string_view names) {
  std::vector<System> chosen;
  while (!names.empty()) {
    const auto end = std::min(names.find(','), names.size());
    const std::string_view name = names.substr(0, end);
    names.remove_prefix(std::min(end + 1, names.size()));
    bool is_known = false;
    for (const System& system : all_systems()) {
      if (!stands_for(name, system)) continue;
      is_known = true;
      if (std::ranges::find(chosen, system.name, &System::name) == chosen.end()) {
        chosen.push_back(system);
      }
    }
    if (is_known) continue;
    std::string known;
    for (const System& system : all_systems()) known.append(" ").append(system.name);
    return fail(ErrorCode::invalid_argument,
                "there is no system \"" + std::string(name) + "\"; there are" + known +
                    ", redis-aof (two of them), coterie (two), all (the first eight), replicated "
                    "(the last six) and everything");
  }
  return chosen;
}

std::string why_not(const System& system, const Place& place) {
  if (system.program.empty()) return {};
  const bool is_ours = system.package.empty();
  const std::string program = is_ours ? place.node : std::string(system.program);
  if (find_program(program)) return {};
  if (is_ours) return program + " is not there; build it, or name it with --node";
  if (system.is_from_conda) {
    return program + " is not installed; micromamba create -p DIR -c conda-forge " +
           std::string(system.package) + ", and add DIR/bin to PATH";
  }
  return program + " is not installed; apt-get install " + std::string(system.package);
}

}  // namespace coterie::bench
