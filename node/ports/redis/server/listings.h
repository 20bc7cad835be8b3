#pragma once

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Runs a call whose scripts may use KEYS or SCAN. No register knows all keys, so such a run ends
/// without effect. This function then lists the keys, and sends the call again with that list.
void apply_with_listings(Context& context, const Database& database,
                         service::LocalClient::Call call,
                         service::LocalClient::Then<wire::ApplyReply> then);

}  // namespace coterie::redis
