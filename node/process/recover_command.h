#pragma once

#include <string>

#include "base/env/file.h"
#include "base/error.h"
#include "base/log.h"
#include "node/common/identity.h"
#include "node/config/config.h"

namespace coterie {

/// The options --recover-as, --discard-data and --refill-shards.
struct RecoverOrder {
  std::string node;  ///< a name, an id, or the first digits of an id
  bool discards_data = false;
  bool refills_shards = false;
  bool only_prepares = false;  ///< true if the node does not start afterwards

  [[nodiscard]] bool is_given() const { return !node.empty() || refills_shards; }
};

/// Prepares the data directory, so that the next start recovers the node or its missing shards. The
/// directory is locked from the first look at it to the last change. Nothing is deleted before the
/// node is known.
///
/// The directory may say which node a name or a short id means. Otherwise this function asks the
/// cluster, and listens at the node's addresses meanwhile.
///
/// Errors: not_found and invalid_argument if `order.node` names no node or several; `unavailable`
/// if the cluster does not answer; `refused` if the directory is in use or holds data; io.
[[nodiscard]] Result<void> prepare_recovery(const Config& config, const RecoverOrder& order,
                                            Log& log);

/// Lets the shards whose tables are beyond repair begin without data (ShardPlace::give_up()). Call
/// this at each start, with the data directory locked. Errors: read_only, io.
[[nodiscard]] Result<void> refill_given_up_shards(const Config& config, const Identity& identity,
                                                  FileSystem& files, Log& log);

}  // namespace coterie
