#pragma once

#include <optional>

#include "node/ports/redis/server/context.h"

/// Implements simple Redis string reads and writes for eventually consistent lww buckets. The Redis
/// key is the record's partition key, so clients of the native protocol see the same data.
namespace coterie::redis {

/// Returns an error if the database is eventual, and does not serve this call.
[[nodiscard]] std::optional<Bytes> refusal_in(const Database& database, const Command& command,
                                              Words words);
/// Returns the error reply for a command or option that requires a linearizable bucket.
[[nodiscard]] Bytes needs_linearizable(BytesView what);

/// Executes a single-key command. `done` is called later, never from within this call.
void run_eventual(Context& context, BucketId bucket, Version version, Words words, Done done);

}  // namespace coterie::redis
