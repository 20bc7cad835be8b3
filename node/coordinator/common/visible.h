#pragma once

#include <deque>

#include "base/instant.h"
#include "base/policy.h"
#include "base/wire/messages.h"
#include "node/coordinator/common/placement.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// Returns the values of a record that a client sees at `now`. Deleted and expired values are left
/// out. In an lww bucket, only the newest value counts: if it was deleted or has expired, the
/// client sees nothing. The result points to the values in `record`, or for a merging bucket into
/// `room`.
[[nodiscard]] wire::SiblingViews visible(const Record& record, Resolver resolver, WallTime now,
                                         Bytes& room);

/// Like visible(), with the values of a merging bucket that a value of another type hides.
[[nodiscard]] wire::SiblingViews backed_up(const Record& record, Resolver resolver, WallTime now,
                                           std::deque<Bytes>& room);

/// Returns the context that a client gets with a record. With it, the client's next put replaces
/// what the client has seen.
[[nodiscard]] Bytes context_of(BytesView key, const Record& record);
/// Like context_of(), but leaves out the values that only an unverified clock hides as expired. The
/// reader has not seen them, so its next put must not replace them.
[[nodiscard]] Bytes context_of_read(BytesView key, const Record& record, Resolver resolver,
                                    const Now& now);

}  // namespace coterie::coordinator
