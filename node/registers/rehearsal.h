#pragma once

#include <functional>

#include "base/bytes.h"
#include "base/instant.h"
#include "node/registers/call.h"

namespace coterie::registers {

/// Returns the record that this node has stored under a key, or empty bytes.
using StoredRecord = std::function<Bytes(BytesView key)>;

/// Runs a call on this node's copy of the register `key`, and discards the result. So `stored` is
/// asked for the pages that the call will need. It is not asked for the pages below one that it
/// does not return. Nothing runs if the register has no pages.
void rehearse(BytesView key, BytesView partition_key, Call call, WallTime now,
              const StoredRecord& stored);

}  // namespace coterie::registers
