#pragma once

#include <vector>

#include "base/ids.h"

namespace coterie {

/// What a node reports about accounts in its status.
struct AccountStatus {
  /// True if the node requires a log-in only because its cluster does.
  bool overrides_file = false;
  /// The members that have not confirmed the last change of users.
  std::vector<NodeId> unconfirmed = {};
};

}  // namespace coterie
