#pragma once

#include <vector>

#include "client/client.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/collect/source.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// Stores the items as if one after another, and waits while the cluster is unavailable. An item
/// replaces all values of its key, so it may come twice. Within one call, it takes effect at most
/// once. After a success, each item is stored or has a problem.
[[nodiscard]] Result<void> store_items(std::vector<Item>& items, const Arguments& arguments,
                                       client::Client& client, const Patience& patience);

}  // namespace coterie::tool
