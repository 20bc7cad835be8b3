#include "node/ports/s3/store/erasure.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace coterie::s3 {
namespace {

struct Erasure {
  BucketClient bucket;
  Extents left;
  BucketClient::Then<std::uint64_t> then;
  Outcome<std::uint64_t> erased = 0;
  std::size_t in_flight = 0;
};

void go_on_erasing(const std::shared_ptr<Erasure>& job) {
  const std::size_t block_bytes = job->bucket.parts().options.block_bytes;
  while (job->erased && !job->left.empty() && job->in_flight < limits::s3_erasures_in_flight) {
    Extent& last = job->left.back();
    if (last.bytes == 0) {
      job->left.pop_back();
      continue;
    }
    ++job->in_flight;
    job->bucket.erase_block(last.upload, last.offset / block_bytes, [job](Outcome<Done> done) {
      --job->in_flight;
      if (!done) job->erased = std::unexpected(std::move(done.error()));
      if (job->erased) ++*job->erased;
      go_on_erasing(job);
    });
    last.offset += block_bytes;
    last.bytes -= std::min<std::uint64_t>(last.bytes, block_bytes);
  }
  if (job->in_flight == 0) job->then(job->erased);
}

}  // namespace

void erase_blocks(const BucketClient& bucket, Extents extents,
                  BucketClient::Then<std::uint64_t> then) {
  go_on_erasing(std::make_shared<Erasure>(Erasure{bucket, std::move(extents), std::move(then)}));
}

}  // namespace coterie::s3
