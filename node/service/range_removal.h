#pragma once

#include <cstdint>

#include "base/env/clock.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "node/service/local_client.h"
#include "ring/bucket.h"

namespace coterie::service {

/// Returns the R of a range delete. By default it is the higher of the bucket's R and the delete's
/// W, so that the delete finds each record that fewer than W owners have deleted. If W is `local`,
/// R is `local` too, so that the delete does not wait for other sites.
[[nodiscard]] wire::Quorum removal_read_quorum(const wire::RemoveRange& range, const Bucket& bucket,
                                               std::uint32_t copies);

struct RemovedFrom {
  const Bucket& bucket;
  std::uint32_t copies = 0;  ///< the cluster's N
};

/// Deletes the records of a range, for any client protocol. In an eventual bucket, it reads a page
/// of keys, and deletes exactly the versions that it has read. It begins no page after `until`.
///
/// `then` gets an error only if no record is known to be deleted. Otherwise it gets the progress,
/// and the next request gets the error if it persists. `requests` and `clock` must outlive the
/// work.
void remove_range(LocalClient& requests, const Clock& clock, const RemovedFrom& from,
                  wire::RemoveRange range, Instant until,
                  LocalClient::Then<wire::RemoveRangeReply> then);

}  // namespace coterie::service
