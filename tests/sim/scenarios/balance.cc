// Measures how well the autopilot balances. The seeds take turns at three cases: one of 30 nodes
// has twice its share of the bytes, or of the requests, and a small disk fills up. The figures
// come from the load that the client has made, and not from what the nodes measure.

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/autopilot/load.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::balance_scenario {
namespace {

enum class Case : std::uint8_t { disk, bytes, requests };

constexpr double aim = 1.2;
constexpr std::chrono::seconds patience = 2s;
/// This is longer than the pause after a reordering.
constexpr Duration quiet_time = 7 * patience;
/// A node keeps a few MiB free, whatever the size of its disk. They must be a small share.
constexpr std::uint64_t small_disk_bytes = 80 << 20;

using Loads = std::map<NodeId, double>;

double mean_of(const Loads& loads) {
  double sum = 0;
  for (const auto& [node, load] : loads) sum += load;
  return sum / static_cast<double>(loads.size());
}

/// Returns the load of the busiest node but `except`, as a multiple of the mean.
double peak_of(const Loads& loads, NodeId except = {}) {
  double most = 0;
  for (const auto& [node, load] : loads) most = std::max(most, node == except ? 0 : load);
  return most / mean_of(loads);
}

/// Adds up the load of each partition at its first `owners` owners.
template <class Number>
Loads loads_in(const Epoch& epoch, const std::vector<Number>& of_partition, std::size_t owners) {
  Loads out;
  for (const Member& member : epoch.members()) out[member.id] = 0;
  for (std::uint32_t i = 0; i < epoch.partitions(); ++i) {
    for (const NodeId owner : epoch.owners(PartitionId{i}).first(owners)) {
      out[owner] += static_cast<double>(of_partition[i]);
    }
  }
  return out;
}

Cluster::Settings settings_of(Case which) {
  Cluster::Settings settings{.nodes = 30, .partitions = 256, .has_registers = true};
  settings.purge_interval_seconds = 60;
  settings.store.segment_bytes = 1 << 20;
  if (which == Case::requests) settings.partitions = 512;
  if (which != Case::disk) return settings;
  // Simulated disks are in memory, so the cluster is as small as it can be.
  settings.nodes = 2;
  settings.replicas = 1;
  settings.partitions = 64;
  // Only so do the table and the values lie on the simulated disk.
  settings.has_runs = true;
  settings.store.large_value_bytes = 128;
  return settings;
}

class Balancing {
 public:
  explicit Balancing(std::uint64_t seed)
      : case_(static_cast<Case>(seed % 3)), random_(seed), cluster_(seed, settings_of(case_)) {}

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    cluster_.story().listen(listen);
    for (const auto& node : cluster_.nodes()) {
      if (!node->start()) return Violation{"progress", node->name() + " does not start"};
    }
    for (int second = 0; !cluster_.is_whole(); ++second) {
      if (second == 60) return Violation{"progress", "the cluster is not born"};
      run_for(1s);
    }
    first_ = newest_ = cluster_.epoch();
    load_.emplace(cluster_, random_.fork());
    if (case_ == Case::bytes) even_out_bytes();
    if (case_ == Case::requests) even_out_requests();
    if (case_ == Case::disk) fill_disk();
    load_->stop_reads();
    if (!load_->errors().empty()) demand(false, "a request fails: " + load_->errors().front());
    demand(changes_.size() == plans(), "the changes and the recorded actions differ");
    const std::string missing = load_->missing_copy(epoch());
    demand(missing.empty(), missing);
    return bad_;
  }

 private:
  void even_out_bytes() {
    const SimNode& heavy = *cluster_.nodes().front();
    for (std::uint32_t i = 0; i < first_->partitions(); ++i) {
      for (auto values = 2 + random_.below(3); values > 0; --values) write(PartitionId{i});
    }
    const auto own = first_->partitions_of(heavy.id());
    while (!bad_ && peak_of(bytes_in(*first_)) < 2) write(own[random_.below(own.size())]);
    const Loads before = bytes_in(*first_);
    double necessary = 0;
    for (const auto& [node, bytes] : before) {
      necessary += std::max(0.0, bytes - aim * mean_of(before));
    }
    switch_on();
    wait_for_rest();
    const double after = peak_of(bytes_in(epoch()));
    std::printf(
        "bytes: the busiest of 30 nodes goes from %.2f to %.2f times the mean; plans: %zu; "
        "moved: %.0f bytes, %.2f times the necessary\n",
        peak_of(before), after, plans(), moved_bytes(), moved_bytes() / necessary);
    demand(after <= aim, "the busiest node keeps too many bytes");
    demand(moved_bytes() <= 2 * necessary, "too many bytes move");
  }

  /// The first owner of a partition does the work for reads in a linearizable bucket.
  void even_out_requests() {
    const NodeId busy = cluster_.nodes().front()->id();
    // The balancer ignores an excess of 10 requests per second, so the mean must be above 50.
    std::vector<double> rates(first_->partitions(), 3);
    PartitionId hot{0};
    while (first_->owns(busy, hot)) ++hot.value;
    rates[hot.value] = 150;
    const NodeId burning = first_->owners(hot).front();
    while (peak_of(loads_in(*first_, rates, 1), burning) < 2) {
      const PartitionId one{static_cast<std::uint32_t>(random_.below(rates.size()))};
      if (first_->owners(one).front() == busy) ++rates[one.value];
    }
    for (std::uint32_t i = 0; i < rates.size(); ++i) {
      load_->keep_reading(*first_->bucket(register_bucket), PartitionId{i}, rates[i]);
    }
    switch_on();
    wait_for_rest();
    const Loads after = loads_in(epoch(), rates, 1);
    std::printf(
        "requests: the busiest of 30 nodes goes from %.2f to %.2f times the mean, and the one with "
        "a hot key from %.2f to %.2f; plans: %zu; partitions reordered: %zu, moved: %zu\n",
        peak_of(loads_in(*first_, rates, 1), burning), peak_of(after, burning),
        peak_of(loads_in(*first_, rates, 1)), after.at(burning) / mean_of(after), plans(),
        reordered_, copied_.size());
    demand(peak_of(after, burning) <= aim, "the busiest node keeps too many requests");
    demand(copied_.size() < reordered_, "reordering does less than half of the work");
    demand(epoch().owners(hot).front() == burning, "the hot key has moved");
    demand(after.at(burning) <= aim * rates[hot.value], "the hot key keeps its neighbours");
  }

  /// Writes until the node with the small disk would hold a tenth more than fits on it.
  void fill_disk() {
    SimNode& small = *cluster_.nodes().front();
    auto& capacity = cluster_.world().faults(small.index()).disk.capacity_bytes;
    capacity = small_disk_bytes;
    switch_on();
    std::uint32_t written = 0;
    while (written < 2 * first_->partitions()) {
      write(PartitionId{written++ % first_->partitions()}, 64 << 10);
    }
    for (int round = 0; round < 3; ++round) {
      // Another program takes nearly all free space, for less than the time between two looks.
      run_for(2 * patience + 300ms);
      capacity = small_disk_bytes - *small.disk().free_bytes() + (256 << 10);
      run_for(800ms);
      capacity = small_disk_bytes;
    }
    run_for(2 * patience);
    demand(plans() == 0, "a disk that was full for a moment sheds partitions");
    std::uint64_t least_free = small_disk_bytes;
    while (!bad_ && bytes_in(*first_).at(small.id()) < 1.1 * small_disk_bytes) {
      for (int i = 0; i < 4; ++i) write(PartitionId{written++ % first_->partitions()}, 64 << 10);
      run_for(500ms);
      least_free = std::min(least_free, *small.disk().free_bytes());
      demand(least_free > 0 && !small.is_broken() &&
                 small.status(ShardIndex{0}).store.state == StoreState::healthy,
             "the disk is full at " + seconds_text(cluster_.world().now()));
    }
    wait_for_rest();
    std::printf("disk: it is at most %.0f%% full; it keeps %zu of its %zu partitions; plans: %zu\n",
                100 - 100.0 * static_cast<double>(least_free) / small_disk_bytes,
                epoch().partitions_of(small.id()).size(), first_->partitions_of(small.id()).size(),
                plans());
  }

  void write(PartitionId partition, std::size_t value_bytes = 16 << 10) {
    load_->write(*first_->bucket(commit_bucket), partition, value_bytes);
    demand(cluster_.world().run_until([this] { return load_->is_idle(); }, 60s), "a write hangs");
    if (!load_->errors().empty()) demand(false, "a write fails: " + load_->errors().front());
  }

  void switch_on() {
    cluster_.nodes().back()->order(topology::SetAutopilot{.balances = true, .patience = patience},
                                   [this](const Result<topology::Answer>& answer) {
                                     if (!answer) demand(false, answer.error().message);
                                   });
  }

  /// Waits until nothing has changed for a long time, although the load goes on.
  void wait_for_rest() {
    const Instant end = cluster_.world().now() + 120s;
    for (Duration quiet = 0s; quiet < quiet_time && !bad_; quiet += 1s) {
      const EpochNumber number = epoch().number();
      run_for(1s);
      if (epoch().number() != number || !epoch().changes().empty()) quiet = 0s;
      demand(cluster_.world().now() < end, "the cluster does not stop changing");
    }
  }

  /// Lets time pass, and notes the handovers of each change that it sees.
  void run_for(Duration time) {
    for (; time > 0s; time -= 1ms) {
      cluster_.world().run_for(1ms);
      const auto view = cluster_.nodes().back()->view();
      if (view == nullptr || view->epoch == newest_) continue;
      newest_ = view->epoch;
      for (const Change& change : newest_->changes()) {
        if (changes_.insert(change.id).second) note(change);
      }
    }
  }

  void note(const Change& change) {
    for (const Handover& handover : change.handovers) {
      const std::size_t copies = gained_in(epoch(), handover).size();
      copied_.insert(copied_.end(), copies, handover.partition);
      if (copies == 0) ++reordered_;
    }
  }

  [[nodiscard]] double moved_bytes() const {
    const auto bytes = load_->written_bytes();
    std::uint64_t sum = 0;
    for (const PartitionId partition : copied_) sum += bytes[partition.value];
    return static_cast<double>(sum);
  }

  [[nodiscard]] Loads bytes_in(const Epoch& epoch) const {
    return loads_in(epoch, load_->written_bytes(), epoch.replicas());
  }
  [[nodiscard]] const Epoch& epoch() const { return *newest_; }
  [[nodiscard]] std::size_t plans() const { return epoch().autopilot().actions.size(); }
  void demand(bool is_so, const std::string& otherwise) {
    if (!is_so && !bad_) bad_ = Violation{"balance", otherwise};
  }

  Case case_;
  Random random_;
  Cluster cluster_;
  std::shared_ptr<const Epoch> first_;
  std::shared_ptr<const Epoch> newest_;
  std::optional<Violation> bad_;
  std::set<std::uint64_t> changes_;
  std::vector<PartitionId> copied_;  // a partition for each new copy
  std::size_t reordered_ = 0;
  std::optional<AimedLoad> load_;
};

}  // namespace

int run(const SeedArguments& arguments) {
  const auto done = run_seeds(arguments, [](std::uint64_t seed, const Story::Line& listen) {
    return Balancing(seed).run(listen);
  });
  return conclude(done, {}, {}, 0);
}

}  // namespace coterie::sim::balance_scenario
