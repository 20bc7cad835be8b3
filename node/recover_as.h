#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "base/error.h"
#include "base/ids.h"

namespace coterie {

/// Describes a node that begins anew under the id of a node whose data directory was lost or
/// restored from an old state.
struct RecoverAs {
  NodeId node;
  std::uint16_t shards = 1;  ///< the number of shards in the new data directory
};

/// Prepares an empty data directory for the node `as.node`, which then gets its data from other
/// nodes. Returns false if an earlier start has prepared the directory already, and the node only
/// continues. Errors: refused (the directory holds other data, or has turned out to be restored
/// from an old state), io, those of load_identity().
[[nodiscard]] Result<bool> begin_anew(FileSystem& files, const RecoverAs& as);

/// Selects the entries that hold a node's data from `names`, the listing of a data directory.
/// Delete them in the returned order: if a crash then interrupts the deletion, the remaining files
/// do not look like the data of a node.
[[nodiscard]] std::vector<std::string> node_data(const std::vector<std::string>& names);

}  // namespace coterie
