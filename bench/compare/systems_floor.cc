#include <string>
#include <utility>

#include "bench/compare/loaded_system.h"
#include "bench/compare/probe_floor.h"
#include "bench/compare/systems.h"

namespace coterie::bench {
namespace {

constexpr std::size_t floor_nodes = 3;
constexpr std::uint64_t floor_probe_records = 10'000;

/// Starts this program three times. An empty `log_directory` turns the logs off.
Result<RunningSystem> start_floor_nodes(const Place& place, const std::string& log_directory) {
  const auto ports = free_ports(floor_nodes);
  if (!ports) return std::unexpected(ports.error());
  RunningSystem running;
  WireTarget target{.servers = {}, .make_protocol = resp_protocol, .route = {}};
  for (std::size_t i = 0; i < floor_nodes; ++i) {
    std::vector<std::string> command{"/proc/self/exe", "floor-node"};
    for (std::size_t next = 0; next < floor_nodes; ++next) {
      command.push_back(std::to_string((*ports)[(i + next) % floor_nodes]));
    }
    if (!log_directory.empty()) command.push_back("--directory=" + log_directory);
    if (auto added = running.add(command, place); !added) return std::unexpected(added.error());
    target.servers.push_back({.host = "127.0.0.1", .port = (*ports)[i]});
  }
  running.sessions = sessions_to(std::move(target));
  return when_ready(std::move(running), [&ports] { return all_accept(*ports); });
}

Result<RunningSystem> start_floor_without_log(const System&, const Place& place) {
  return start_floor_nodes(place, "");
}

Result<ProbeResult> probe_floor_with(const LoadedSystem& floor, Settings settings, const Mix& mix,
                                     const std::atomic<bool>& interrupted) {
  settings.mix = mix;
  const auto phase = floor.measure(settings, interrupted);
  if (!phase) return std::unexpected(phase.error());
  const Tally& tally = phase->total.tally;
  if (!tally.errors.empty()) {
    return fail(ErrorCode::io, "the floor failed: " + tally.errors.begin()->second.message);
  }
  return ProbeResult{.operations = phase->total.answered_in_window,
                     .seconds = phase->seconds,
                     .latency = tally.operations().latency,
                     .server_cpu_seconds = phase->servers ? phase->servers->cpu_seconds() : 0};
}

}  // namespace

Result<RunningSystem> start_floor(const System&, const Place& place) {
  return start_floor_nodes(place, place.directory);
}

Result<FloorProbes> probe_floor(const EchoOptions& load, const std::string& directory,
                                const std::atomic<bool>& interrupted) {
  Settings settings;
  settings.records = floor_probe_records;
  settings.connections = load.connections;
  settings.pipeline = load.pipeline;
  settings.warm_up = {};
  settings.duration = load.duration;
  const Place place{.directory = directory, .node = {}};
  System system{.name = "floor", .title = {}, .program = {}, .package = {}, .start = start_floor};
  const auto floor = LoadedSystem::start(system, settings, place, interrupted);
  if (!floor) return std::unexpected(floor.error());
  const auto put = probe_floor_with(*floor, settings, {.update = 1}, interrupted);
  if (!put) return std::unexpected(put.error());
  const auto get = probe_floor_with(*floor, settings, {.read = 1}, interrupted);
  if (!get) return std::unexpected(get.error());
  system.start = start_floor_without_log;
  const auto without_log = LoadedSystem::start(system, settings, place, interrupted);
  if (!without_log) return std::unexpected(without_log.error());
  const auto messages = probe_floor_with(*without_log, settings, {.update = 1}, interrupted);
  if (!messages) return std::unexpected(messages.error());
  return FloorProbes{.put = *put, .put_messages = *messages, .get = *get};
}

}  // namespace coterie::bench
