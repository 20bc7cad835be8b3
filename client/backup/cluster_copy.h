#pragma once

#include <cstdint>
#include <vector>

#include "client/backup/directory.h"
#include "client/backup/pace.h"
#include "client/client.h"
#include "ring/bucket.h"

namespace coterie::backup {

struct ClusterCopy {
  client::Client& client;
  std::vector<Bucket> buckets;  ///< the buckets to back up, sorted by id
  Items& known;                 ///< the items of the previous backup; nodes do not send these again
  std::vector<Blocks> known_patches;  ///< the patches that `known` comes from
  Blocks scratch;
  Pace pace;
  Progress progress;
};

struct Copied {
  std::uint64_t generation = 0;   ///< the highest purge generation of all partitions
  std::uint64_t moved_bytes = 0;  ///< the size of all requests and answers
};

/// Reads the buckets from read quorums, one page at a time, and passes their items to `sink`. It
/// reads the indexes of the file store before all else, so that each object comes with its blocks.
[[nodiscard]] Result<Copied> copy_cluster(ClusterCopy copy, const ItemSink& sink);

}  // namespace coterie::backup
