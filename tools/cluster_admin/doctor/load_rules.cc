#include "tools/cluster_admin/doctor/load_rules.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/limits.h"
#include "tools/cluster_admin/doctor/figures.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool::doctor {
namespace {

// The minimum number of requests for a mean latency to be used. Smaller samples are too noisy.
constexpr std::uint64_t timed_requests_least = 20;
constexpr double slow_factor = 3;
constexpr double slow_difference_ms = 5;
constexpr double refused_warning_share = 0.01;
constexpr double cpu_warning_share = 0.9;
// Uneven load is harmless as long as every node uses less than this fraction of its CPU or disk.
constexpr double uneven_least_share = 0.5;
constexpr double uneven_factor = 1.5;
// The minimum cluster-wide request rate for comparing the nodes' CPU use. Below it, most CPU use
// comes from background work.
constexpr double busy_requests_a_second = 100;
constexpr double hot_key_share = 0.2;
// The smallest node weight that `doctor` proposes. Weights are whole numbers, so with at least 10,
// rounding changes no weight by more than 5 %.
constexpr double smallest_weight = 10;

/// The mean latencies of one node and of its peers. Both vectors have one entry for each latency
/// comparison that includes the node.
struct Speeds {
  std::vector<double> own_ms;
  std::vector<double> peers_ms;
  std::size_t times_slower = 0;
};

Finding slow_node(const std::string& id, Comparison::Task task, const Speeds& speeds) {
  const char* what = task == Comparison::Task::writes ? " to store a write" : " to answer a read";
  return {.code = "slow_node",
          .node = id,
          .text = "node " + id.substr(0, 8) + " needs " +
                  milliseconds_text(median_of(speeds.own_ms)) + what + ", and its peers need " +
                  milliseconds_text(median_of(speeds.peers_ms)),
          .remedy =
              "Check its disk (iostat -x 1), other programs on its machine (top), and the "
              "network to it (ping). If the machine is faulty, use `cluster-admin replace`."};
}

/// The fraction of its CPU or disk that a node uses.
struct Burden {
  const ExaminedNode* node;
  double share;
};

/// Returns the most loaded node if its load is high, and much higher than the lowest load.
std::optional<Burden> outlier_of(const std::vector<Burden>& burdens) {
  const auto [least, most] = std::ranges::minmax(burdens, {}, &Burden::share);
  if (most.share < std::max(uneven_least_share, least.share * uneven_factor)) return std::nullopt;
  return most;
}

/// Returns true if a node with much less load could take over partitions from the node `from` while
/// owners stay spread over zones.
bool can_weights_help(const Examination& cluster, const std::vector<Burden>& burdens,
                      const Burden& from) {
  std::map<std::string, std::uint64_t> partitions_by_zone;
  for (const auto& node : cluster.nodes) partitions_by_zone[node.zone] += node.partitions;
  const std::uint64_t zones = partitions_by_zone.size();
  const std::uint64_t zone_most = (cluster.replicas + zones - 1) / zones * cluster.partitions;
  return std::ranges::any_of(burdens, [&](const Burden& to) {
    const auto& zone = to.node->zone;
    return to.share * uneven_factor <= from.share && to.node->partitions < cluster.partitions &&
           (zone == from.node->zone || partitions_by_zone[zone] < zone_most);
  });
}

/// Returns commands that give each node a weight in proportion to its capacity. The capacity is the
/// number of partitions at which the node's CPU or disk would be fully used.
std::vector<std::string> weight_commands(const std::vector<Burden>& burdens) {
  const auto capacity = [](const Burden& burden) {
    return static_cast<double>(burden.node->partitions) / std::max(burden.share, 0.01);
  };
  const double least = capacity(std::ranges::min(burdens, {}, capacity));
  std::vector<std::string> out;
  for (const auto& burden : burdens) {
    const double weight =
        std::min<double>(smallest_weight * capacity(burden) / least, limits::weight_most);
    out.push_back("cluster-admin weight " + burden.node->name() + " " +
                  std::to_string(std::lround(weight)));
  }
  out.emplace_back("cluster-admin plan");
  return out;
}

Finding uneven(const Examination& cluster, const std::vector<Burden>& burdens, const Burden& most,
               const std::string& resource) {
  const Burden least = std::ranges::min(burdens, {}, &Burden::share);
  Finding out{.code = "uneven_load",
              .node = most.node->id,
              .text = "node " + most.node->name() + " uses " + percent_of(most.share) + " of its " +
                      resource + ", but node " + least.node->name() + " only " +
                      percent_of(least.share),
              .remedy = "Give it more " + resource +
                        ", or add a node to its zone. Weights cannot help, because copies must "
                        "stay spread over nodes and zones."};
  if (!can_weights_help(cluster, burdens, most)) return out;
  if (cluster.balances_itself) {
    out.remedy =
        "The autopilot evens out bytes and requests; see what it does. If they are even, this "
        "machine is smaller than the others, and needs a lower weight.";
    out.commands = {"cluster-admin autopilot"};
    return out;
  }
  out.remedy =
      "If this lasts, try `cluster-admin balance`, which evens out bytes and requests. If the "
      "machines differ in size, stage these weights, read the plan, and commit it. Nodes that join "
      "later need weights on the same scale.";
  out.commands = weight_commands(burdens);
  return out;
}

/// Reports a node that uses much more CPU than others, with the likely cause: a hot key, clients
/// that prefer this node, or too many partitions.
void check_cpu_balance(const Examination& cluster, const std::vector<Burden>& burdens,
                       Diagnosis& out) {
  double requests = 0;
  for (const auto& burden : burdens) requests += burden.node->work->requests_a_second;
  const auto most = outlier_of(burdens);
  if (!most || requests < busy_requests_a_second) return;
  Finding finding = uneven(cluster, burdens, *most, "CPU");
  for (const auto& [key, rate] : cluster.requests_a_second_by_key) {
    if (rate >= requests * hot_key_share) finding.keys.push_back(key);
  }
  const double asked = most->node->work->requests_a_second / requests;
  const double owned = Usage{most->node->partitions, cluster.partitions * cluster.replicas}.share();
  if (!finding.keys.empty()) {
    finding.code = "hot_key";
    finding.text += "; a single key gets over " + percent_of(hot_key_share) + " of all requests";
    finding.remedy = "Cache the key in the application, or split it into several partition keys.";
    finding.commands.clear();
  } else if (asked > owned * uneven_factor) {
    finding.code = "uneven_clients";
    finding.text += "; the busy node gets " + percent_of(asked) + " of all requests";
    finding.remedy =
        "Spread the clients over all nodes. Redis clients do so in cluster mode, if the nodes have "
        "the setting redis.route_to_owners.";
    finding.commands.clear();
  }
  out.findings.push_back(std::move(finding));
}

void check_balance_in_site(const Examination& cluster, Diagnosis& out) {
  std::vector<Burden> disks;
  std::vector<Burden> cpus;
  for (const auto& node : cluster.nodes) {
    // A node's weight is relative to the others, so proposing weights needs every node's load.
    if (!node.work) return;
    if (node.partitions == 0) continue;
    const std::uint64_t free_bytes = node.disk.most - node.disk.used;
    const std::uint64_t used_bytes = node.data.used + node.large_value_bytes;
    disks.push_back({&node, Usage{used_bytes, used_bytes + free_bytes}.share()});
    cpus.push_back({&node, node.work->cpu_share});
  }
  if (disks.empty()) return;
  // Propose weights for disk use or for CPU use, but not both, since they could contradict each
  // other. Disk use comes first, because a full disk is the greater danger.
  if (const auto fullest = outlier_of(disks)) {
    out.findings.push_back(uneven(cluster, disks, *fullest, "disk space"));
  } else {
    check_cpu_balance(cluster, cpus, out);
  }
}

}  // namespace

void check_speed(const Examination& cluster, Diagnosis& out) {
  std::map<std::pair<std::string, Comparison::Task>, Speeds> all;
  for (auto [task, timings] : cluster.comparisons) {
    std::erase_if(timings, [](const Timing& each) { return each.requests < timed_requests_least; });
    if (timings.size() < 2) continue;
    std::ranges::sort(timings, {}, &Timing::mean_ms);
    const double usual_ms = timings[(timings.size() - 1) / 2].mean_ms;
    const double slow_ms = std::max(usual_ms * slow_factor, usual_ms + slow_difference_ms);
    for (const auto& timing : timings) {
      auto& speeds = all[{timing.node, task}];
      speeds.own_ms.push_back(timing.mean_ms);
      speeds.peers_ms.push_back(usual_ms);
      if (timing.mean_ms > slow_ms) ++speeds.times_slower;
    }
  }
  if (all.empty() && cluster.nodes.size() > 1 && !cluster.comparisons.empty()) {
    out.unchecked.emplace_back(
        "the speed of the nodes, because too few requests could be compared; try it under load, or "
        "with --duration 1m");
  }
  std::set<std::string> reported;
  for (const auto& [which, speeds] : all) {
    // Report a node only if it was slow in more than 3/4 of the latency comparisons. If only some
    // peers see it as slow, the cause may just be network distance.
    const bool is_slow = speeds.times_slower * 4 > speeds.own_ms.size() * 3;
    if (is_slow && reported.insert(which.first).second) {
      out.findings.push_back(slow_node(which.first, which.second, speeds));
    }
  }
}

void check_overload(const Examination& cluster, Diagnosis& out) {
  for (const auto& node : cluster.nodes) {
    if (!node.work) continue;
    const Work& work = *node.work;
    const bool refuses =
        work.refused_a_second >= std::max(1.0, work.requests_a_second * refused_warning_share);
    if (!refuses && work.cpu_share < cpu_warning_share) continue;
    std::string text =
        "node " + node.name() + " uses " + percent_of(work.cpu_share) + " of its CPU";
    if (refuses) {
      text += ", and refuses " + std::to_string(std::lround(work.refused_a_second)) +
              " requests a second";
    }
    out.findings.push_back({.code = "overloaded",
                            .node = node.id,
                            .text = text,
                            .remedy = "Add nodes, or send fewer requests at once. The console "
                                      "shows the busiest keys, and where slow requests wait."});
  }
}

void check_balance(const Examination& cluster, Diagnosis& out) {
  if (!cluster.is_settled) return;
  // Partitions move only inside a site, and the sites may have very different clients.
  std::map<std::string, std::vector<ExaminedNode>> sites;
  double requests = 0;
  for (const auto& node : cluster.nodes) {
    sites[node.site].push_back(node);
    if (node.work && node.partitions != 0) requests += node.work->requests_a_second;
  }
  Examination site = cluster;
  // The rate of a key counts all sites. Beside the requests of one site it would seem too high.
  std::erase_if(site.requests_a_second_by_key,
                [requests](const auto& key) { return key.second < requests * hot_key_share; });
  for (auto& [name, nodes] : sites) {
    site.nodes = std::move(nodes);
    if (!name.empty()) {
      std::uint64_t copies = 0;
      for (const auto& node : site.nodes) copies += node.partitions;
      site.replicas = copies / cluster.partitions;
    }
    check_balance_in_site(site, out);
  }
}

}  // namespace coterie::admin_tool::doctor
