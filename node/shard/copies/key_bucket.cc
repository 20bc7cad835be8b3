#include "node/shard/copies/key_bucket.h"

#include "node/replica/register_votes.h"
#include "storage/records/key.h"

namespace coterie {

const Bucket* bucket_of(const Epoch& epoch, BytesView key) {
  const auto parts = decode_key(key);
  return parts ? epoch.bucket(parts->bucket) : nullptr;
}

Durability durability_of(const Epoch& epoch, BucketId bucket) {
  const auto* found = epoch.bucket(bucket);
  return found == nullptr ? Durability::commit : found->durability;
}

Durability durability_of(const Epoch& epoch, BytesView key) {
  const auto* bucket = bucket_of(epoch, key);
  return bucket == nullptr ? Durability::commit : bucket->durability;
}

Resolver resolver_of(const Epoch& epoch, BytesView key) {
  const auto* bucket = bucket_of(epoch, key);
  return bucket == nullptr ? Resolver::siblings : bucket->resolver;
}

bool is_of_deleted_bucket(const Epoch& epoch, BytesView key) {
  if (epoch.contents().highest_deleted_bucket == BucketId{}) return false;
  const auto parts = decode_key(key);
  return parts && epoch.was_deleted(parts->bucket);
}

std::unexpected<Error> bucket_is_deleted() {
  return fail(ErrorCode::unknown_bucket, "the bucket has been deleted or emptied");
}

Result<void> check_flush_fence(const Epoch& epoch, BytesView key, std::uint64_t flush_step) {
  const auto parts = decode_key(key);
  const Bucket* bucket = parts && parts->sort_key.empty() ? epoch.bucket(parts->bucket) : nullptr;
  return replica::check_flush_step(bucket == nullptr ? 0 : bucket->flush_step, flush_step);
}

std::uint64_t revision_base_of(const Epoch& epoch, BytesView key) {
  const auto* bucket = bucket_of(epoch, key);
  return bucket == nullptr ? 0 : bucket->revision_base;
}

}  // namespace coterie
