#pragma once

#include <string>
#include <vector>

#include "client/core/core.h"
#include "tests/sim/nodes/cluster.h"

namespace coterie::sim {

/// A process with the SDK, on the host of the cluster's client `host`.
struct SdkHost {
  SdkHost(Cluster& cluster, std::size_t host, Random random, const std::string& site = "")
      : clock(cluster.world(), cluster.clients()[host]->index()),
        timers(cluster.world(), cluster.clients()[host]->index()),
        core({.clock = clock, .timers = timers}, {.site = site}, seeds_of(cluster), random),
        transport(cluster.network(), cluster.clients()[host]->index(), core) {
    core.attach(transport);
  }
  SdkHost(const SdkHost&) = delete;
  SdkHost& operator=(const SdkHost&) = delete;
  ~SdkHost() { core.close(); }

  static std::vector<Address> seeds_of(Cluster& cluster) {
    std::vector<Address> seeds;
    for (const auto& node : cluster.nodes()) seeds.push_back(node->config().doors.client);
    return seeds;
  }

  SimClock clock;
  SimTimers timers;
  client::ClientCore core;
  SimTransport transport;
};

}  // namespace coterie::sim
