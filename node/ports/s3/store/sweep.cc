#include "node/ports/s3/store/sweep.h"

#include <algorithm>
#include <utility>

#include "node/ports/s3/store/erasure.h"
#include "node/shard/shard.h"
#include "storage/counts/shard_counts.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::s3 {
namespace {

/// Returns nullopt for any other record, and for a block that is erased already.
std::optional<BlockName> block_in(BytesView key, BytesView outline, BucketId blocks) {
  const auto parts = decode_key(key);
  if (!parts || parts->bucket != blocks) return std::nullopt;
  const auto record = decode_record(key, outline);
  if (!record || std::ranges::all_of(record->siblings, &Sibling::is_delete)) return std::nullopt;
  return BlockName::of_key(parts->partition_key);
}

/// Returns false if the shard's counts show that it has no block.
bool may_have_blocks(Store& store, BucketId blocks) {
  const ShardCounts* counts = store.counts();
  return counts == nullptr || counts->wants_recount() || counts->total(blocks, 0).records != 0;
}

}  // namespace

Sweep::Sweep(const StoreParts& parts, Shard& shard, Ledger& ledger)
    : parts_(parts),
      shard_(shard),
      ledger_(ledger),
      walker_({parts.clock, parts.timers, shard.store()}, [this] { begin_page(); }) {
  walker_.wake_after(parts_.options.sweep_delay);
}

Wanted Sweep::next_page() const {
  return {.key = next_key_, .records = limits::s3_page, .detail = Detail::outline};
}

void Sweep::begin_page() {
  const auto ids = file_store_in(*shard_.view().epoch);
  if (!ids || !may_have_blocks(shard_.store(), ids->blocks)) {
    next_key_.clear();
    return walker_.wake_after(parts_.options.sweep_delay);
  }
  walker_.read_ahead({next_page()}, [this] { read_page(); });
}

void Sweep::read_page() {
  const auto ids = file_store_in(*shard_.view().epoch);
  if (!ids) return begin_page();
  const std::size_t block_bytes = parts_.options.block_bytes;
  const auto visit = [&](BytesView key, BytesView outline) {
    if (auto block = block_in(key, outline, ids->blocks)) {
      blocks_[block->bucket].push_back({std::move(block->upload), block->number * block_bytes, 1});
    }
    return Visit::go_on;
  };
  // After an error, here or below, the next pass finds the blocks again.
  next_key_ = walk_page(shard_.store(), next_page(), visit).value_or(Bytes());
  next_bucket(*ids);
}

void Sweep::next_bucket(FileStore ids) {
  if (blocks_.empty()) {
    const Duration pause =
        next_key_.empty() ? parts_.options.sweep_interval : limits::s3_sweep_pause;
    return walker_.wake_after(pause);
  }
  auto first = blocks_.extract(blocks_.begin());
  const BucketClient bucket(parts_, ids, first.key());
  FindOrphans call{.bucket = first.key()};
  for (const Extent& block : first.mapped()) call.uploads.push_back(block.upload);
  std::ranges::sort(call.uploads);
  call.uploads.erase(std::ranges::unique(call.uploads).begin(), call.uploads.end());
  const auto count = lifeline_.guard([this, ids](const Outcome<std::uint64_t>& erased) {
    ledger_.update([&](FileStatus& status) { status.swept_blocks += erased.value_or(0); });
    next_bucket(ids);
  });
  bucket.call(call, [bucket, count, blocks = std::move(first.mapped())](
                        const Outcome<std::vector<UploadId>>& orphans) mutable {
    std::erase_if(blocks, [&orphans](const Extent& block) {
      return !orphans || !std::ranges::binary_search(*orphans, block.upload);
    });
    erase_blocks(bucket, std::move(blocks), count);
  });
}

}  // namespace coterie::s3
