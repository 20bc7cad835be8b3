#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/faults/fault_kinds.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/history.h"

namespace coterie::sim {

/// Injects faults into the cluster until heal() is called. The seed chooses which kinds of faults a
/// run has (swarm testing: Groce et al., "Swarm Testing", ISSTA 2012). A strike is one such fault.
/// Its time and details depend only on the seed, so leaving out one strike does not change the
/// others.
class Nemesis {
 public:
  /// Leaves out some of the strikes, to find out which of them make a run fail.
  struct Selection {
    /// The numbers of the strikes that happen. Without a value, all of them happen.
    std::optional<std::set<std::uint64_t>> only;
    std::set<FaultKind> without;
  };
  /// A fault that has happened.
  struct Strike {
    std::uint64_t number = 0;
    FaultKind kind = FaultKind::process_crash;
    Instant when;
  };

  Nemesis(Cluster& cluster, History& history, Selection selection);
  Nemesis(const Nemesis&) = delete;
  Nemesis& operator=(const Nemesis&) = delete;

  void start();
  /// Ends all faults and starts all nodes. If a node does not start, it is tried again.
  void heal();

  [[nodiscard]] const std::vector<Strike>& strikes() const { return strikes_; }

 private:
  void strike_later();
  void strike();
  /// Injects a fault of this kind. Returns false if that was not possible.
  bool inject(FaultKind kind);
  bool hit_process(FaultKind kind, SimNode& node);
  bool hit_links(FaultKind kind, SimNode& node, Duration time);
  bool hit_packets(FaultKind kind, Duration time);
  bool hit_machine(FaultKind kind, SimNode& node, Duration time);
  bool hit_data(FaultKind kind);
  bool hit_record(FaultKind kind, SimNode& node);
  bool flip_log(SimNode& node);
  bool flip_run(SimNode& node);
  bool restore_later(SimNode& node);
  bool wipe(SimNode& node);
  bool change_version(SimNode& node);
  bool isolate(SimNode& node, Duration time);
  bool split(Duration time);
  SimNode& slow_or(SimNode& node);
  bool lose_all_power();
  bool lose_power_unheard(SimNode& node);
  void lose_power_unsynced(SimNode& node, Duration down, Instant end, std::uint64_t number);
  bool kill_owners();
  void set_sync_time(SimNode& node, Duration least, Duration most);
  void note_strike(std::uint64_t number, FaultKind kind);
  bool crash(SimNode& node, Crash how);
  void kill(SimNode& node, Crash how, Duration down);
  /// Tells the oracles that the damaged node may have lost data: all keys that it owns, or only
  /// `keys`.
  Damage& note_damage(bool is_silent);
  Damage& note_damage(bool is_silent, std::set<KeyIndex> keys);
  /// Returns the keys whose newest record is only in the shard's log, and not in its table yet.
  [[nodiscard]] std::set<KeyIndex> only_logged(SimNode& node, ShardIndex shard) const;
  void look_at_victim();
  void start_later(SimNode& node, Duration after);
  void watch();
  void cut(NodeIndex from, NodeIndex to, Duration time);
  /// Applies a change to a random part of the links, and undoes it later.
  using Change = std::function<void(LinkFaults&)>;
  bool change_links(const Change& change, const Change& back, bool with_clients, Duration time);
  void later(Duration after, std::function<void()> call);
  [[nodiscard]] SimNode& some_node();
  [[nodiscard]] Duration some_time(Duration least, Duration most);
  void tell(const std::string& what);

  Cluster& cluster_;
  History& history_;
  Selection selection_;
  Random schedule_;  // chooses the time and the kind of each strike
  Random draws_;     // chooses the details of each strike
  Random care_;      // chooses when stopped nodes are started again
  std::vector<FaultKind> enabled_;
  Duration gap_most_{};
  /// The only node whose stored data may be destroyed.
  std::size_t victim_ = 0;
  /// The place in history_.damages of the flipped bit in a log. It matters only if just one such
  /// bit was flipped.
  std::optional<std::size_t> flip_;
  std::size_t flips_ = 0;
  std::uint64_t numbers_ = 0;
  bool is_healing_ = false;
  std::set<NodeIndex> starting_;
  std::vector<Strike> strikes_;
};

}  // namespace coterie::sim
