#pragma once

#include "base/lifeline.h"
#include "base/session/memory.h"
#include "base/wire/messages.h"
#include "node/service/local_client.h"
#include "ring/bucket.h"

namespace coterie::service {

/// Writes and deletes single records of an eventual bucket, for any client protocol. It is a handle
/// that is cheap to copy. Both functions copy the put, and call `then` later. `Put::r` is the
/// quorum of the read with which a write may begin.
struct RecordWrites {
  LocalClient& requests;
  const Bucket& bucket;
  /// Once it is cut, no further request is sent and no callback is called. Until then, the bucket
  /// and the session must live.
  const Lifeline& lifeline;
  session::Memory* session = nullptr;

  /// Replaces or deletes the values that the put's context covers.
  void with_context(const wire::Put& put, LocalClient::Then<wire::PutReply> then) const;
  /// Replaces or deletes the values that the record has now. It reads them once, and not again for
  /// a repeated attempt. So a repetition never replaces a write that came after the first attempt.
  /// The delete of an absent key is a write, too.
  void without_context(wire::Put put, LocalClient::Then<wire::PutReply> then) const;
};

}  // namespace coterie::service
