#include "node/config/cluster_settings.h"

#include <algorithm>
#include <string_view>

#include "base/text/rates.h"
#include "node/config/settings.h"

namespace coterie {
namespace {

std::string ignored(const std::string& setting, const std::string& stated, const std::string& held,
                    const std::string& change) {
  return setting + " = " + stated + " in the configuration is ignored, because the cluster uses " +
         held + "; " + change;
}

std::string how_to_set(std::string_view key, const Bucket& wanted, const std::string& value) {
  const std::string set = "to change it, run: cluster-admin bucket set " + wanted.name;
  if (key == "r") return set + " --r " + value;
  if (key == "w") return set + " --w " + value;
  if (key == "time_to_live_s") return set + " --time-to-live " + value;
  if (key == "compression") return set + " --compression " + value;
  if (key == "feed_s") return set + " --feed " + value;
  if (key == "max_bytes") return set + " --max-size " + value;
  if (key == "evict") return set + " --evict " + value;
  if (key == "max_requests_per_second" || key == "max_bytes_per_second") {
    const std::string rate =
        rate_text({wanted.max_requests_per_second, wanted.max_bytes_per_second});
    return set + " --max-rate " + (value != "0" ? rate : rate.empty() ? "none" : "none," + rate);
  }
  return "it cannot be changed after the bucket was created";
}

void add_ignored(const Bucket& wanted, const Config& config, const Epoch& epoch,
                 std::vector<std::string>& out) {
  const std::string prefix = "bucket." + wanted.name + ".";
  if (!config.stated.contains(prefix + "name")) return;
  const Bucket* held = epoch.bucket(wanted.name);
  if (held == nullptr) {
    out.push_back("the cluster has no bucket \"" + wanted.name +
                  "\" although the configuration contains it; to create it, run: cluster-admin "
                  "bucket create " +
                  wanted.name + (wanted.is_linearizable() ? " --kind linearizable" : ""));
    if (epoch.contents().highest_deleted_bucket != BucketId{}) {
      out.back() += "; if the bucket was deleted, take it out of the configuration";
    }
    return;
  }
  for (const auto& setting : bucket_settings()) {
    const std::string name = prefix + std::string(setting.key);
    const std::string stated = setting.show(wanted);
    if (!config.stated.contains(name) || stated == setting.show(*held)) continue;
    out.push_back(
        ignored(name, stated, setting.show(*held), how_to_set(setting.key, wanted, stated)));
  }
}

}  // namespace

Config with_cluster(Config config, const Epoch& epoch) {
  // With sites, cluster.replicas is the number of copies in the site that has the most.
  const auto sites = epoch.sites();
  config.cluster.replicas =
      sites.empty() ? epoch.replicas() : std::ranges::max(sites, {}, &Site::copies).copies;
  config.cluster.partitions = epoch.partitions();
  config.stated["cluster.replicas"] = config.stated["cluster.partitions"] = "cluster";
  config.buckets.assign(epoch.buckets().begin(), epoch.buckets().end());
  return config;
}

std::vector<std::string> ignored_settings(const Config& config, const Epoch& epoch) {
  std::vector<std::string> out;
  const Config held = with_cluster(config, epoch);
  for (const auto& setting : all_settings()) {
    const std::string name = setting.name().text();
    if (!config.stated.contains(name) || setting.show(config) == setting.show(held)) continue;
    const char* advice = name == "cluster.replicas"
                             ? "remove the line; only `cluster-admin replicas` changes the number"
                             : "it cannot be changed after the cluster was made";
    out.push_back(ignored(name, setting.show(config), setting.show(held), advice));
  }
  for (const Bucket& bucket : config.buckets) add_ignored(bucket, config, epoch, out);
  return out;
}

}  // namespace coterie
