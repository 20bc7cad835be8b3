#pragma once

#include "node/redis/tracking/journal_reader.h"

namespace coterie {
class PeerCalls;
}

namespace coterie::redis {

/// Returns a function that reaches the journals of this node through the shards' mailboxes, and
/// all others through `calls`. Both arguments must outlive it.
[[nodiscard]] JournalReader::Ask journal_calls(Context& context, PeerCalls& calls);

}  // namespace coterie::redis
