#pragma once

#include <functional>
#include <string>

#include "base/log.h"
#include "node/common/port.h"
#include "node/config/config.h"
#include "node/ports/s3/s3_port.h"
#include "node/process/node_accounts.h"

namespace coterie::first_start {

/// Carries out the settings of [first_start], once in the life of a cluster.
struct Service {
  MakeShardTask task;  ///< does its work only on shard 0
  /// Returns why the node is not ready yet, or an empty string. Any thread may call it.
  std::function<std::string()> obstacle;
};

[[nodiscard]] Service make_service(const Config& config, accounts::NodeAccounts& users,
                                   s3::OrderFileStore order, Log& log);

}  // namespace coterie::first_start
