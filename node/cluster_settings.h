#pragma once

#include <string>
#include <vector>

#include "node/config.h"
#include "ring/epoch.h"

/// These functions deal with settings that are the same for the whole cluster: the number of
/// replicas, the partitions and the buckets. Their values in a configuration file are used only to
/// create a new cluster.
namespace coterie {

/// Returns `config` with the values that these settings have in `epoch`.
[[nodiscard]] Config with_cluster(Config config, const Epoch& epoch);

/// Returns a line for each setting of the file that has no effect, because the cluster has another
/// value. The line names that value and says how to change it.
[[nodiscard]] std::vector<std::string> ignored_settings(const Config& config, const Epoch& epoch);

}  // namespace coterie
