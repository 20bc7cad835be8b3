#pragma once

#include <functional>

#include "base/bytes.h"
#include "base/instant.h"
#include "node/registers/call.h"

namespace coterie::registers {

/// Returns the record that this node has stored under a key, or empty bytes.
using StoredRecord = std::function<Bytes(BytesView key)>;

/// Finds out which pages a call needs. It runs the call on this node's copy of the register `key`,
/// reads each page through `stored`, and discards the result. If `stored` returns nothing for a
/// page, the pages below it are not read. Nothing runs if the register has no pages.
void rehearse(const RecordRoles& roles, BytesView key, BytesView partition_key, Call call,
              WallTime now, const StoredRecord& stored);

}  // namespace coterie::registers
