#pragma once

#include "node/redis/commands/command.h"

namespace coterie::redis {

/// Executes SORT and SORT_RO. As in Redis Cluster, patterns that name other keys are refused.
void sort_elements(Invocation& call);

}  // namespace coterie::redis
