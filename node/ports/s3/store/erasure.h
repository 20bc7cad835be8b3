#pragma once

#include "node/ports/s3/store/bucket_client.h"

namespace coterie::s3 {

/// Erases all blocks that the extents touch, a few at a time. After the first failure, it begins no
/// further ones. `then` gets the number of blocks, perhaps before this function returns.
void erase_blocks(const BucketClient& bucket, Extents extents,
                  BucketClient::Then<std::uint64_t> then);

}  // namespace coterie::s3
