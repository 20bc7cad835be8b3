#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tests/sim/faults/nemesis.h"
#include "tests/sim/nodes/story.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

struct RunOptions {
  std::uint64_t seed = 1;
  /// The number of nodes. If it is 0, the seed decides.
  std::size_t nodes = 0;
  /// How long clients and faults are active. Without a value, the seed decides.
  std::optional<Duration> faults_time;
  /// If set, clients wait longer between their operations in two of three runs. Then there are more
  /// faults for each operation.
  bool is_calm = false;
  /// If set, the run has a linearizable bucket, whatever its seed.
  bool has_registers = false;
  /// If set, the nodes have real tables of runs on their disks.
  bool has_runs = false;
  /// If set, the nodes encrypt gossip and rotate its keys, whatever the seed.
  bool encrypts_gossip = false;
  Nemesis::Selection strikes;
  /// Gets each line of the story, which tells what happens in the run.
  Story::Line line;
  /// If set, the story also contains every single event.
  bool tells_events = false;
};

struct RunReport {
  std::uint64_t seed = 0;
  std::uint64_t hash = 0;
  std::uint64_t events = 0;
  Duration time{};
  std::size_t nodes = 0;
  std::size_t gets = 0;
  std::size_t scans = 0;  // pages that scans returned
  std::size_t writes = 0;
  std::size_t acknowledged = 0;
  std::size_t refused = 0;
  std::size_t unknown = 0;
  std::uint64_t register_calls = 0;  // calls in the linearizable bucket that had a result
  struct Faults {
    std::uint64_t count = 0;
    /// How many of these faults were followed by a successful operation before all faults ended.
    std::uint64_t followed = 0;
  };
  std::map<FaultKind, Faults> faults;
  std::vector<Nemesis::Strike> strikes;
  std::optional<Violation> violation;
};

/// Runs one simulation. A cluster is created, clients and faults are active for a while, and then
/// all faults end. After that, all keys are read with R = N, written, and read again. Then the
/// oracles judge the run.
[[nodiscard]] RunReport run_simulation(const RunOptions& options);

}  // namespace coterie::sim
