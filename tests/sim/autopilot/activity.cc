#include "tests/sim/autopilot/activity.h"

#include <algorithm>
#include <string>

#include "ring/bucket_entries.h"

namespace coterie::sim {
namespace {

constexpr const char* ballast_bucket_name = "ballast";
constexpr std::size_t ballast_value_bytes = 64 << 10;
constexpr double hot_requests_per_second = 30;
constexpr Duration calm_bound = 240s;

}  // namespace

void AutopilotActivity::prepare() {
  scene_.amend([](EpochContents& next) {
    Bucket bucket = next.buckets.front();
    bucket.name = ballast_bucket_name;
    bucket.compression = Compression::none;
    bucket.feed = {};
    check(create_bucket(next, bucket).has_value(), "the bucket can be created");
  });
  if (scene_.is_over()) return;
  const Epoch& epoch = scene_.epoch();
  const NodeId heavy = epoch.owners(PartitionId{0}).front();
  for (PartitionId partition{0}; partition.value < epoch.partitions(); ++partition.value) {
    const auto values = epoch.owns(heavy, partition) ? 2 + random_.below(3) : 1;
    for (std::uint64_t i = 0; i < values; ++i) {
      load_.write(*epoch.bucket(ballast_bucket_name), partition, ballast_value_bytes);
    }
    scene_.wait_for([this] { return load_.is_idle(); }, 60s, "the ballast is not written");
  }
  const autopilot::Policy& policy = scene_.recipe.policy;
  scene_.tell("the autopilot may move " + std::to_string(policy.percent_per_day) +
              "% in a day, and replaces after " + seconds_text(Instant(policy.replace_after)));
  watch_.start();
  trials_.order(scene_.some_member(),
                topology::SetAutopilot{policy.joins, policy.replace_after, policy.balances,
                                       policy.is_dry_run, policy.percent_per_day, policy.patience});
}

void AutopilotActivity::start() {
  if (scene_.recipe.policy.balances) move_hot_spot();
}

void AutopilotActivity::stop() {
  is_stopped_ = true;
  load_.stop_reads();
}

/// Heats a few partitions that have the same first owner.
void AutopilotActivity::move_hot_spot() {
  if (is_stopped_) return;
  load_.stop_reads();
  const Epoch& epoch = scene_.epoch();
  const PartitionId one{static_cast<std::uint32_t>(random_.below(epoch.partitions()))};
  const NodeId node = epoch.owners(one).front();
  auto hot = epoch.partitions_of(node);
  std::erase_if(hot, [&](PartitionId each) { return epoch.owners(each).front() != node; });
  const Bucket& bucket =
      random_.chance(0.8) ? *epoch.bucket(register_bucket) : *epoch.bucket(commit_bucket);
  for (const PartitionId partition : hot) {
    load_.keep_reading(bucket, partition,
                       hot_requests_per_second / static_cast<double>(hot.size()));
  }
  scene_.later(draw(random_, 5s, 25s), [this] { move_hot_spot(); });
}

void AutopilotActivity::play_trials() {
  for (const Trial trial : scene_.recipe.trials) trials_.play(trial);
}

void AutopilotActivity::settle() {
  const autopilot::Policy& policy = scene_.recipe.policy;
  // No wait of the autopilot is this long, except for those that last a day.
  const Duration quiet = std::max(6 * policy.patience, policy.replace_after) + 10s;
  for (const Instant end = scene_.now() + calm_bound; !scene_.is_over();) {
    scene_.wait_for([this] { return scene_.epoch().changes().empty() && scene_.are_alike(); }, 180s,
                    "the healed cluster does not come to rest");
    const EpochNumber number = scene_.epoch().number();
    if (!scene_.run_until([&] { return scene_.epoch().number() != number; }, quiet)) break;
    if (scene_.now() < end) continue;
    return scene_.report(Violation{"a calm cluster stops changing", "it does not"});
  }
  std::string missing;
  for (int second = 0; second < 120 && !scene_.is_over(); ++second) {
    missing = load_.missing_copy(scene_.epoch());
    if (missing.empty()) return;
    scene_.run_for(1s);
  }
  scene_.report(Violation{"all copies are back", missing});
}

}  // namespace coterie::sim
