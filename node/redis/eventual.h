#pragma once

#include "node/redis/context.h"

/// Plain reads and writes of strings in an eventual bucket with the resolver lww. A Redis key is
/// the partition key of a record, so clients of the native protocol see the same data.
namespace coterie::redis {

[[nodiscard]] bool works_when_eventual(const Command& command);
/// Returns the error for a command or option that does not work in an eventual bucket.
[[nodiscard]] Bytes needs_linearizable(BytesView what);

/// Executes a command that has one key. Calls `done` in a later event.
void run_eventual(Context& context, BucketId bucket, Version version, Words words, Done done);

}  // namespace coterie::redis
