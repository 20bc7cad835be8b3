#include "tests/sim/mix/run.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>

#include "node/ports/redis/commands/run.h"
#include "node/ports/s3/index/function.h"
#include "tests/sim/autopilot/activity.h"
#include "tests/sim/backups/activity.h"
#include "tests/sim/disks/activity.h"
#include "tests/sim/feed/activity.h"
#include "tests/sim/files/activity.h"
#include "tests/sim/indexes/activity.h"
#include "tests/sim/merging/activity.h"
#include "tests/sim/mix/episodes.h"
#include "tests/sim/mix/records.h"
#include "tests/sim/ports/large_changes.h"
#include "tests/sim/ports/overwrites.h"
#include "tests/sim/ports/races.h"
#include "tests/sim/ports/transactions.h"
#include "tests/sim/ranges/activity.h"
#include "tests/sim/sessions/activity.h"
#include "tests/sim/sites/episodes.h"

namespace coterie::sim {
namespace {

class MixRun {
 public:
  MixRun(std::uint64_t seed, const Recipe& recipe) : scene_(seed, with_port(recipe)) {
    for (const Feature feature : recipe.features) activities_.push_back(activity_of(feature));
  }
  MixRun(const MixRun&) = delete;
  MixRun& operator=(const MixRun&) = delete;
  /// Stops the nodes first, because their servers use the activities.
  ~MixRun() {
    scene_.cluster.story().listen({});
    for (const auto& node : scene_.cluster.nodes()) scene_.crash(*node);
  }

  [[nodiscard]] MixReport run(const Story::Line& listen) {
    scene_.cluster.story().listen(listen);
    for (const std::string& trait : scene_.recipe.traits()) {
      scene_.tell("the run has " + trait);
      ++scene_.tally["runs with " + trait];
    }
    for (const auto& node : scene_.cluster.nodes()) scene_.start(*node);
    scene_.become_alike();
    all(&Activity::prepare);
    all(&Activity::start);
    for (const Episode episode : scene_.recipe.episodes) {
      if (!scene_.is_over()) play(episode);
    }
    for (const auto& activity : activities_) activity->stop();
    if (!scene_.is_over()) come_to_rest();
    all(&Activity::judge);
    return {scene_.violations(), scene_.tally, scene_.cluster.world().hash()};
  }

 private:
  [[nodiscard]] Recipe with_port(Recipe recipe) {
    static const std::array functions = {
        s3::index_function(),
        registers::Function{.name = "redis",
                            .run = [](registers::Draft& draft,
                                      BytesView arguments) { return redis::run(draft, arguments); },
                            .only_reads = redis::only_reads,
                            .right = registers::Function::Right::write_bucket}};
    recipe.cluster.port.functions = functions;
    recipe.cluster.port.make_task = [this](Shard& shard, Timers& timers, Log& log) {
      for (const auto& activity : activities_) activity->serve(shard, timers, log);
      return std::make_unique<ShardTask>();
    };
    return recipe;
  }

  [[nodiscard]] std::unique_ptr<Activity> activity_of(Feature feature) {
    switch (feature) {
      case Feature::registers:
        return std::make_unique<RegisterActivity>(scene_);
      case Feature::overwrites:
        return make_overwrites(scene_);
      case Feature::races:
        return make_races(scene_);
      case Feature::transactions:
        return make_port_transactions(scene_);
      case Feature::large:
        return make_large_changes(scene_);
      case Feature::files:
        return std::make_unique<FileActivity>(scene_);
      case Feature::feeds:
        return std::make_unique<FeedActivity>(scene_);
      case Feature::backups:
        return make_backups(scene_);
      case Feature::merging:
        return make_merging(scene_);
      case Feature::ranges:
        return make_ranges(scene_);
      case Feature::indexes:
        return make_indexes(scene_, BucketKind::eventual);
      case Feature::register_indexes:
        return make_indexes(scene_, BucketKind::linearizable);
      case Feature::sessions:
        return make_sessions(scene_);
      case Feature::autopilot: {
        auto activity = std::make_unique<AutopilotActivity>(scene_);
        autopilot_ = activity.get();
        return activity;
      }
      case Feature::disks: {
        auto activity = make_disks(scene_, autopilot_ == nullptr ? nullptr : &autopilot_->trials());
        disks_ = activity.get();
        return activity;
      }
      case Feature::records:
        break;
    }
    auto records = std::make_unique<RecordActivity>(scene_);
    if (scene_.recipe.sites) sites_.emplace(scene_, *records);
    return records;
  }

  void all(void (Activity::*step)()) {
    for (const auto& activity : activities_) {
      if (!scene_.is_over()) ((*activity).*step)();
    }
  }

  void play(Episode episode) {
    if (episode != Episode::calm) scene_.is_calm = false;
    switch (episode) {
      case Episode::calm:
        return scene_.run_for(3s);
      case Episode::slow_node:
        return episodes_.slow_node();
      case Episode::stall:
        return episodes_.stall();
      case Episode::hiccups:
        return episodes_.hiccups();
      case Episode::node_away:
        return episodes_.node_away();
      case Episode::site_trouble:
        return sites_->trouble();
      case Episode::site_change:
        return sites_->play_scenario();
      case Episode::readers_leave:
        scene_.are_readers_away = true;
        return;
      case Episode::node_leaves:
        return episodes_.node_leaves();
      case Episode::node_dies:
        return episodes_.node_dies();
      case Episode::trials:
        return autopilot_->play_trials();
      case Episode::disk_trials:
        return disks_->play_trials();
      case Episode::storm:
        return episodes_.storm();
    }
  }

  void come_to_rest() {
    scene_.wait_for([this] { return std::ranges::all_of(activities_, &Activity::is_idle); }, 60s,
                    "calls hang");
    if (autopilot_ != nullptr) autopilot_->settle();
    scene_.wait_for([this] { return scene_.epoch().changes().empty() && scene_.are_alike(); }, 180s,
                    "the healed cluster does not come to rest");
    for (SimNode* node : scene_.members()) {
      // If an owner is gone for good, an operator must accept the copies after a power loss.
      if (scene_.history.wiped_at && node->is_ready() && node->accept_doubts()) {
        scene_.history.is_loss_accepted = true;
      }
    }
    scene_.tally["departures"] += scene_.epoch().contents().departures;
    if (sites_) sites_->converge();
  }

  Scene scene_;
  Episodes episodes_{scene_};
  std::vector<std::unique_ptr<Activity>> activities_;
  std::optional<SiteEpisodes> sites_;
  AutopilotActivity* autopilot_ = nullptr;
  DiskActivity* disks_ = nullptr;
};

}  // namespace

MixReport run_mix(std::uint64_t seed, const Recipe& recipe, const Story::Line& listen) {
  return MixRun(seed, recipe).run(listen);
}

}  // namespace coterie::sim
