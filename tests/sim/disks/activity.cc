#include "tests/sim/disks/activity.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/disks/guard_checks.h"
#include "tests/sim/disks/probes.h"
#include "tests/sim/disks/status_watch.h"

namespace coterie::sim {
namespace {

/// A clock that is an hour ahead takes these values for expired, although no run lasts so long.
constexpr Duration lasting_life = 30min;
constexpr Duration fleeting_life = 3s;
constexpr int filling_rounds_most = 30;

class DiskTrials final : public DiskActivity {
 public:
  DiskTrials(Scene& scene, Trials* autopilot)
      : scene_(scene),
        autopilot_(autopilot),
        random_(scene.random.fork()),
        probes_(scene, random_.fork()),
        watch_(scene),
        guards_(scene, watch_, probes_, random_.fork()) {}

  void prepare() override { probes_.create_buckets(); }
  [[nodiscard]] bool is_idle() const override { return true; }

  void play_trials() override {
    watch_.start();
    watch_.expect_all_well();
    for (const DiskTrial trial : scene_.recipe.disk_trials) {
      if (!scene_.violations().empty()) break;
      (void)probes_.write_everywhere(lasting_life);
      is_of_clock(trial) ? play_wrong_clock(trial == DiskTrial::clock_is_ahead)
                         : play_bad_disk(trial);
      watch_.expect_all_well();
      probes_.read_all(true);
    }
    watch_.stop();
    // A trial may end by restarting a node. Clients need up to 2 s to notice that their connections
    // to it are dead. Wait for that, or the final reads could fail on such a connection.
    scene_.run_for(3s);
  }

 private:
  void announce(const std::string& trial, const SimNode& node) {
    scene_.tell("trial: " + trial + ", at " + node.name());
    ++scene_.tally["trial: " + trial];
  }

  void play_bad_disk(DiskTrial trial) {
    SimNode& node = *watch_.owners(random_).front();
    const bool is_replaced = autopilot_ != nullptr && trial != DiskTrial::disk_is_full;
    if (is_replaced) autopilot_->provide_for(node);
    if (trial == DiskTrial::disk_fails) {
      announce("a disk fails", node);
      faults_of(node).disk.sync_error = 1;
    } else if (trial == DiskTrial::disk_hangs) {
      announce("a disk hangs", node);
      hung_ = &node;
      keep_hanging();
    } else {
      announce("a disk is full", node);
      fill(node);
    }
    scene_.run_for(StatusWatch::promised + 500ms);
    if (is_replaced) {
      autopilot_->expect_removal(node);
    } else if (autopilot_ == nullptr) {
      guards_.expect_service("beside the bad disk of " + node.name());
      guards_.try_drains(node);
      if (!scene_.recipe.sites && node.is_up() && scene_.violations().empty())
        guards_.try_plan(node);
    }
    heal(node, trial);
  }

  /// Workers sleep until the end of a stall, so a hang consists of short ones.
  void keep_hanging() {
    if (hung_ == nullptr) return;
    faults_of(*hung_).work_stalled_until = scene_.now() + 500ms;
    scene_.later(250ms, [this] { keep_hanging(); });
  }

  /// Takes all free space, and writes until the shards have used what they had reserved.
  void fill(SimNode& node) {
    faults_of(node).disk.capacity_bytes = 0;
    for (std::uint16_t i = 0; i < node.shards(); ++i) node.table(ShardIndex{i}).set_full(true);
    for (int round = 0; round < filling_rounds_most && !scene_.is_over(); ++round) {
      if (watch_.condition_of(node) == Condition::full) return;
      (void)probes_.write_everywhere(lasting_life);
      scene_.run_for(500ms);
    }
    ++scene_.tally["full disks whose reserves last"];
  }

  void heal(SimNode& node, DiskTrial trial) {
    scene_.tell("the disk of " + node.name() + " heals");
    const bool is_member = scene_.epoch().member(node.id()) != nullptr;
    // A shard whose disk has failed serves again only after a restart.
    if (trial == DiskTrial::disk_fails || !is_member) scene_.crash(node);
    hung_ = nullptr;
    faults_of(node).disk = {};
    for (std::uint16_t i = 0; i < node.shards(); ++i) node.table(ShardIndex{i}).set_full(false);
    if (is_member) scene_.start(node);
  }

  void play_wrong_clock(bool is_ahead) {
    const auto nodes = watch_.owners(random_);
    SimNode& wrong = *nodes[0];
    SimNode& dead = *nodes[1];
    announce(is_ahead ? "a clock is ahead" : "a clock is behind", wrong);
    scene_.crash(dead);
    scene_.run_for(draw(random_, 0s, 5s));
    scene_.history.has_wrong_clocks = true;
    faults_of(wrong).wall_skew = is_ahead ? 1h : -1h;
    if (random_.chance(0.5)) use_values(lasting_life);
    restart_first(wrong);
    for (const Duration life : {lasting_life, fleeting_life, fleeting_life}) use_values(life);
    faults_of(wrong).wall_skew = 0s;
    scene_.start(dead);
  }

  /// In a linearizable bucket, even a read erases a value that seems to have expired.
  void use_values(Duration life) {
    probes_.read_all(false);
    (void)probes_.write_everywhere(life);
    scene_.run_for(fleeting_life);
  }

  /// Sometimes all other nodes restart after this one, so that none remembers an agreed time.
  void restart_first(SimNode& first) {
    std::vector<SimNode*> others;
    if (random_.chance(0.4)) others = scene_.members();
    std::erase_if(others, [&](const SimNode* node) { return node == &first || !node->is_up(); });
    ++scene_.tally[others.empty() ? "starts with a wrong clock" : "lone starts with a wrong clock"];
    scene_.crash(first);
    for (SimNode* other : others) scene_.crash(*other);
    scene_.start(first);
    scene_.run_for(draw(random_, 0s, 6s));
    for (SimNode* other : others) scene_.start(*other);
  }

  [[nodiscard]] Faults& faults_of(const SimNode& node) {
    return scene_.cluster.world().faults(node.index());
  }

  Scene& scene_;
  Trials* autopilot_;
  Random random_;
  Probes probes_;
  StatusWatch watch_;
  GuardChecks guards_;
  const SimNode* hung_ = nullptr;
};

}  // namespace

std::unique_ptr<DiskActivity> make_disks(Scene& scene, Trials* autopilot) {
  return std::make_unique<DiskTrials>(scene, autopilot);
}

}  // namespace coterie::sim
