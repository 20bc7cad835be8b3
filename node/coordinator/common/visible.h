#pragma once

#include <vector>

#include "base/instant.h"
#include "base/policy.h"
#include "base/wire/messages.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// Returns the values of a record that a client sees at `now`. Deleted and expired values are left
/// out. In an lww bucket, only the newest value counts: if it was deleted or has expired, the
/// client sees nothing. The result points to the values in `record`.
[[nodiscard]] wire::SiblingViews visible(const Record& record, Resolver resolver, WallTime now);

/// Returns the context that a client gets with a record. With it, the client's next put replaces
/// what the client has seen.
[[nodiscard]] Bytes context_of(BytesView key, const Record& record);

}  // namespace coterie::coordinator
