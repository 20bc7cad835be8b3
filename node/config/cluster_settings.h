#pragma once

#include <string>
#include <vector>

#include "node/config/config.h"
#include "ring/epoch.h"

/// These functions deal with settings that are the same for the whole cluster: the number of
/// replicas, the partitions and the buckets. Their values in a configuration file are used only to
/// create a new cluster.
namespace coterie {

/// Returns `config` with its cluster-wide settings replaced by the values in `epoch`.
[[nodiscard]] Config with_cluster(Config config, const Epoch& epoch);

/// Returns a warning for each setting in the configuration file that is ignored because the cluster
/// already has a different value. The warning gives the cluster's value and says how to change it.
[[nodiscard]] std::vector<std::string> ignored_settings(const Config& config, const Epoch& epoch);

}  // namespace coterie
