#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/mix/recipe.h"
#include "tests/sim/oracles/epoch_watch.h"
#include "tests/sim/tally.h"

namespace coterie::sim {

/// The time that a packet takes from one site to another.
inline constexpr Duration between_sites = 40ms;

/// The cluster of a run, and the state that its activities and episodes share.
class Scene {
 public:
  Scene(std::uint64_t seed, Recipe drawn);

  const Recipe recipe;
  Random random;
  Cluster cluster;
  History history;
  Tally tally;
  /// A node that never runs again, or null.
  SimNode* dead = nullptr;
  /// The node of an episode `slow_node`, from shortly before it gets slow. Otherwise null.
  const SimNode* slow = nullptr;
  /// The node of an episode `node_away`, from shortly before it goes. Otherwise null.
  const SimNode* away = nullptr;
  /// The members whose disks the trials of the autopilot have taken, one after the other.
  std::set<NodeId> lost_disks;
  bool are_readers_away = false;
  bool is_calm = true;  ///< true until an episode other than `calm` begins

  /// Records the first violation of each oracle. The run goes on, so that one fault hides no other.
  void report(const std::optional<Violation>& violation);
  /// Reports that the run cannot go on. From then on, no function of the scene lets time pass.
  void give_up(const std::string& why);
  [[nodiscard]] bool is_over() const { return is_over_; }
  [[nodiscard]] const std::vector<Violation>& violations() const { return violations_; }
  void tell(const std::string& what) { cluster.story().tell("people", what); }

  [[nodiscard]] Instant now() { return cluster.world().now(); }
  /// Lets time pass, and checks each new epoch. Returns false if `done` did not become true.
  bool run_until(const std::function<bool()>& done, Duration at_most);
  void run_for(Duration time);
  /// The same as run_until(), but gives up instead of returning false.
  void wait_for(const std::function<bool()>& done, Duration at_most, const std::string& otherwise);
  void later(Duration after, std::function<void()> call);

  /// Returns the newest epoch that any node has shown. It stays valid until the run ends.
  [[nodiscard]] const Epoch& epoch() const { return *watch_.newest(); }
  /// Returns null if no node has shown this epoch.
  [[nodiscard]] const Epoch* epoch(std::uint64_t number) const { return watch_.find(number).get(); }
  /// Returns the members, without those that are gone for good.
  [[nodiscard]] std::vector<SimNode*> members();
  [[nodiscard]] SimNode& some_member();
  /// Returns whether all members serve with the newest epoch, and see each other alive.
  [[nodiscard]] bool are_alike();
  void become_alike();
  /// Proposes an epoch until it or another one is decided. Returns true in the first case.
  bool propose(EpochContents contents);
  /// Decides an epoch that differs from the newest one by `edit`, and waits until all nodes have
  /// it.
  void amend(const std::function<void(EpochContents&)>& edit);

  void start(SimNode& node);
  void crash(SimNode& node);
  /// Crashes the node, and tells the oracles that each key may lack one copy from now on.
  void lose(SimNode& node);
  /// Returns whether a node may have answered without data that it had acknowledged.
  [[nodiscard]] bool has_silent_loss() const;

  [[nodiscard]] std::size_t position_of(const SimNode& node);
  /// Returns the site that the node has or will get. It is empty in a run without sites.
  [[nodiscard]] std::string site_of(const SimNode& node);
  /// Returns a site that has copies during the whole run. It is empty in a run without sites.
  [[nodiscard]] std::string lasting_site() const;
  /// Ends all faults of the network. The links between sites stay slow.
  void mend_links();

 private:
  EpochWatch watch_;
  std::vector<Violation> violations_;
  bool is_over_ = false;
};

}  // namespace coterie::sim
