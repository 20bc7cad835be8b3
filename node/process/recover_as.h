#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "base/error.h"
#include "base/ids.h"

namespace coterie {

/// The settings for --recover-as: an empty node takes over the id of a node whose data directory
/// was lost or restored from an old state.
struct RecoverAs {
  NodeId node;
  std::uint16_t shards = 1;  ///< the number of shards in the new data directory
};

/// Prepares an empty data directory for the node `as.node`, which then gets its data from other
/// nodes. Returns false if the directory was already prepared at an earlier start. Errors:
/// `refused` if the directory holds other data or was restored from an old state, `io`, and any
/// error of load_identity().
[[nodiscard]] Result<bool> begin_anew(FileSystem& files, const RecoverAs& as);

/// Given `names`, the listing of a data directory, returns the entries that hold the node's data.
/// Delete them in the returned order, so that a crash midway does not leave files that look like a
/// valid data directory.
[[nodiscard]] std::vector<std::string> node_data(const std::vector<std::string>& names);

}  // namespace coterie
