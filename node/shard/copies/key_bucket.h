#pragma once

#include "base/bytes.h"
#include "base/policy.h"
#include "ring/epoch.h"
#include "storage/records/key.h"

namespace coterie {

/// Returns the bucket of a stored key, or null if the epoch has no such bucket.
[[nodiscard]] const Bucket* bucket_of(const Epoch& epoch, BytesView key);
[[nodiscard]] bool is_of_deleted_bucket(const Epoch& epoch, BytesView key);
/// Returns the error for a request to a deleted bucket.
[[nodiscard]] std::unexpected<Error> bucket_is_deleted();
/// Refuses a vote on a register if its round began before a flush. Pages need no votes, and pass.
[[nodiscard]] Result<void> check_flush_fence(const Epoch& epoch, BytesView key,
                                             std::uint64_t flush_step);
/// Returns Bucket::revision_base for the key's bucket, or 0 if the epoch has no such bucket. The
/// bucket's revisions start above this value.
[[nodiscard]] std::uint64_t revision_base_of(const Epoch& epoch, BytesView key);
/// Returns the durability of a bucket, or `commit` if the epoch does not know the bucket.
[[nodiscard]] Durability durability_of(const Epoch& epoch, BucketId bucket);
[[nodiscard]] Durability durability_of(const Epoch& epoch, BytesView key);
/// Returns the resolver of the key's bucket, or `siblings` if the epoch does not know the bucket.
[[nodiscard]] Resolver resolver_of(const Epoch& epoch, BytesView key);

}  // namespace coterie
