#pragma once

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// Executes SORT and SORT_RO. As in Redis Cluster, patterns that name other keys are refused.
void sort_elements(Invocation& call);
/// Returns the source of SORT, and the key after its last STORE option.
[[nodiscard]] std::optional<std::vector<BytesView>> keys_of_sort(Words words);

}  // namespace coterie::redis
