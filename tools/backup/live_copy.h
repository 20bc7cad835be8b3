#pragma once

#include <vector>

#include "client/client.h"
#include "tools/backup/cluster_copy.h"

namespace coterie::backup {

struct LiveCluster {
  client::Client& client;
  std::vector<Bucket> buckets;        ///< the buckets to back up, sorted by id
  std::vector<Blocks> known_patches;  ///< the patches that ClusterCopy::known comes from
  Blocks scratch;
};

/// Copies a cluster that gives no snapshot. Each partition key is from a moment of its own. It
/// reads the indexes of the file store before all else, so that each object comes with its blocks.
[[nodiscard]] Result<Copied> copy_live(LiveCluster cluster, ClusterCopy copy, const ItemSink& sink);

}  // namespace coterie::backup
