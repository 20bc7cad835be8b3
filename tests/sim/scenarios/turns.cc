// Takes a cluster with many records through a join, a leave, a restart, a scrub and the deletion of
// a bucket. No turn of a shard's loop may read more than a few pages of its table, and the join
// must free the disks of the old owners.

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/limits.h"
#include "ring/bucket_entries.h"
#include "ring/plan/plan.h"
#include "ring/transition/entries.h"
#include "tests/sim/autopilot/load.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/scenarios/scenarios.h"

namespace coterie::sim::turns_scenario {
namespace {

constexpr std::uint32_t partitions = 16;
constexpr std::uint32_t records = 32'000;
/// A turn may read a page for each of a few jobs, and a page may pass some dead entries.
constexpr std::uint64_t entries_a_turn = 5 * limits::scan_page_records;
constexpr double space_aim = 1.15;

class Turns {
 public:
  explicit Turns(std::uint64_t seed) : random_(seed), cluster_(seed, settings_of(seed)) {}

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen) {
    cluster_.story().listen(listen);
    for (const auto& node : cluster_.nodes()) demand(node->start().has_value(), "no start");
    await([this] { return cluster_.is_whole(); }, "the start");
    if (bad_) return bad_;
    AimedLoad load(cluster_, random_.fork());
    fill(load);
    SimNode& newcomer = cluster_.add_newcomer(first(), false);
    demand(newcomer.start().has_value(), "the new node does not start");
    await([] { return true; }, "the start of the new node");
    const Member member{.id = newcomer.id(), .address = newcomer.config().doors.gossip.text()};
    change(plan::Join{.member = member}, "the join");
    // The leave comes either before or after the space has returned.
    if (cluster_.world().seed() % 2 == 0) compare_space(newcomer);
    change(plan::Leave{.node = newcomer.id()}, "the leave");
    const std::string missing = load.missing_copy(*first().view()->epoch);
    demand(missing.empty(), missing);
    restart_and_scrub();
    delete_records();
    restart_and_scrub();
    return bad_;
  }

  [[nodiscard]] std::uint64_t most_read() const { return most_read_; }

 private:
  [[nodiscard]] static Cluster::Settings settings_of(std::uint64_t seed) {
    Cluster::Settings settings{.partitions = partitions, .has_runs = true};
    settings.has_cold_reads = seed % 4 < 2;
    settings.store.segment_bytes = 1 << 20;
    settings.store.overlay_records = 4000;
    settings.store.overlay_age = 2s;
    return settings;
  }

  [[nodiscard]] SimNode& first() { return *cluster_.nodes().front(); }

  void demand(bool holds, const std::string& otherwise) {
    if (!holds && !bad_) bad_ = Violation{"short turns and free space", otherwise};
  }

  /// Runs until `is_done` returns true, and then for `rest`. Fails if a turn has read too much.
  void await(const std::function<bool()>& is_done, const std::string& step, Duration rest = 5s) {
    if (bad_) return;
    demand(cluster_.world().run_until(is_done, 300s), step + " does not end");
    cluster_.world().run_for(rest);
    const std::uint64_t read = cluster_.world().take_most_read_in_a_turn();
    most_read_ = std::max(most_read_, read);
    demand(read <= entries_a_turn,
           "during " + step + ", one turn reads " + std::to_string(read) + " entries");
  }

  void fill(AimedLoad& load) {
    const auto epoch = first().view()->epoch;
    for (std::uint32_t i = 1; i <= records; ++i) {
      // One partition alone has more records than a turn may read.
      const PartitionId partition{i <= records / 4 ? 0 : i % partitions};
      load.write(*epoch->bucket(commit_bucket), partition, 100);
      if (i % 50 == 0) await([&load] { return load.is_idle(); }, "the load", 0s);
    }
    if (!load.errors().empty()) demand(false, "a write fails: " + load.errors().front());
  }

  void change(const plan::StagedChange& staged, const std::string& step) {
    const auto before = first().view()->epoch;
    auto planned = plan::make_plan(*before, std::span(&staged, 1), {});
    if (!planned) return demand(false, planned.error().message);
    first().propose(std::make_shared<const Epoch>(std::move(planned->next)), [](const auto&) {});
    await(
        [&] {
          const auto now = first().view()->epoch;
          return now->members().size() != before->members().size() && now->changes().empty();
        },
        step);
  }

  [[nodiscard]] static double bytes_a_record(const SimNode& node) {
    const StoreStatus store = node.status(ShardIndex{0}).store;
    return static_cast<double>(store.file_bytes) / static_cast<double>(store.records);
  }

  void compare_space(const SimNode& newcomer) {
    await([] { return true; }, "the time after the join", 60s);
    for (const auto& node : cluster_.nodes()) {
      const double ratio = bytes_a_record(*node) / bytes_a_record(newcomer);
      demand(ratio <= space_aim,
             node->name() + " needs " + std::to_string(ratio) + " times the new node's space");
    }
  }

  void delete_records() {
    EpochContents next = transition::following(*first().view()->epoch);
    const std::string name = first().view()->epoch->bucket(commit_bucket)->name;
    demand(delete_bucket(next, name).has_value(), "the bucket cannot be deleted");
    first().propose(std::make_shared<const Epoch>(*Epoch::make(next)), [](const auto&) {});
    await([this] { return first().status(ShardIndex{0}).store.records == 0; }, "the deletion", 0s);
  }

  void restart_and_scrub() {
    first().crash(Crash::process);
    demand(first().start().has_value(), "no restart");
    await([this] { return first().is_ready(); }, "the restart");
    if (bad_) return;
    const auto scrubbed = [this] { return first().status(ShardIndex{0}).scrub.total.records; };
    const std::uint64_t expected = scrubbed() + first().status(ShardIndex{0}).store.records;
    first().start_scrubs();
    await([&] { return first().is_scrubbed() && scrubbed() >= expected; }, "the scrub");
  }

  Random random_;
  Cluster cluster_;
  std::uint64_t most_read_ = 0;
  std::optional<Violation> bad_;
};

}  // namespace

int run(const SeedArguments& arguments) {
  std::uint64_t most_read = 0;
  const auto done = run_seeds(arguments, [&](std::uint64_t seed, const Story::Line& listen) {
    Turns turns(seed);
    auto violation = turns.run(listen);
    most_read = std::max(most_read, turns.most_read());
    return violation;
  });
  std::printf("%llu seeds, at most %llu entries in a turn, %llu violations\n",
              static_cast<unsigned long long>(done.seeds),
              static_cast<unsigned long long>(most_read),
              static_cast<unsigned long long>(done.failed));
  return done.failed == 0 && most_read > 0 ? 0 : 1;
}

}  // namespace coterie::sim::turns_scenario
