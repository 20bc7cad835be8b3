#pragma once

#include <cstdint>

#include "base/env/clock.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "node/service/local_client.h"
#include "ring/bucket.h"

namespace coterie::service {

/// Deletes the records of a range, for any client protocol. In an eventual bucket, it reads a page
/// of keys, and deletes exactly the versions that it has read. It begins no page after `until`.
///
/// `then` gets an error only if no record is known to be deleted. Otherwise it gets the progress,
/// and the next request gets the error if it persists. `requests` and `clock` must outlive the
/// work. `copies` is the cluster's N.
void remove_range(LocalClient& requests, const Clock& clock, const Bucket& bucket,
                  std::uint32_t copies, wire::RemoveRange range, Instant until,
                  LocalClient::Then<wire::RemoveRangeReply> then);

}  // namespace coterie::service
