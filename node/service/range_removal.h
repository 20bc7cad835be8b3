#pragma once

#include <cstdint>

#include "base/env/clock.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "node/service/local_client.h"
#include "ring/bucket.h"

namespace coterie::service {

/// Deletes the records of a range, for any client protocol. In an eventual bucket, it reads a page
/// of keys, and deletes each with remove_scanned(). It begins no page after `until`.
///
/// `then` gets an error only if no record is known to be deleted. Otherwise it gets the progress,
/// and the next request gets the error if it persists. `requests` and `clock` must outlive the
/// work. `copies` is the cluster's N.
void remove_range(LocalClient& requests, const Clock& clock, const Bucket& bucket,
                  std::uint32_t copies, wire::RemoveRange range, Instant until,
                  LocalClient::Then<wire::RemoveRangeReply> then);

/// Returns Scan::w for deletes that ask for `w`. It spells out the bucket's default.
[[nodiscard]] wire::Quorum removal_write_quorum(wire::Quorum w, const Bucket& bucket);

/// Sends the delete of an entry that a scan with `for_removal` has returned. A write that came
/// after the scan survives. With last write wins, `then` gets `refused` if W owners hold such a
/// write instead of the tombstone. `requests` must outlive the work.
void remove_scanned(LocalClient& requests, Resolver resolver, const wire::Put& removal,
                    LocalClient::Then<wire::PutReply> then);

}  // namespace coterie::service
