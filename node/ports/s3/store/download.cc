#include "node/ports/s3/store/download.h"

#include <algorithm>
#include <utility>

namespace coterie::s3 {

Download::Download(BucketClient bucket, Found& found, TransferHooks hooks)
    : bucket_(std::move(bucket)), hooks_(std::move(hooks)), extents_(std::move(found.extents)) {
  if (!found.data.empty()) pieces_.push_back(std::move(found.data));
  fetch();
}

Bytes Download::take() {
  if (pieces_.empty() || pieces_.front().empty()) return {};
  Bytes piece = std::move(pieces_.front());
  pieces_.pop_front();
  fetch();
  return piece;
}

void Download::fetch() {
  const std::size_t block_bytes = bucket_.parts().options.block_bytes;
  while (next_ < extents_.size() && pieces_.size() < hooks_.window()) {
    Extent& rest = extents_[next_];
    const std::size_t skipped = rest.offset % block_bytes;
    const std::size_t wanted = std::min<std::uint64_t>(rest.bytes, block_bytes - skipped);
    // The elements of a deque keep their addresses when it grows or shrinks at its ends.
    const auto arrive = [this, piece = &pieces_.emplace_back(), skipped,
                         wanted](Outcome<BytesView> block) {
      if (block && block->size() >= skipped + wanted) {
        *piece = block->substr(skipped, wanted);
        return hooks_.on_progress();
      }
      lifeline_.cut();
      hooks_.on_failure(block ? Failure{Fault::internal_error,
                                        "a block is missing; the object was replaced or deleted "
                                        "during the download, or all its copies are lost"}
                              : block.error());
    };
    bucket_.get_block(rest.upload, rest.offset / block_bytes, lifeline_.guard(arrive));
    rest.offset += wanted;
    rest.bytes -= wanted;
    if (rest.bytes == 0) ++next_;
  }
}

}  // namespace coterie::s3
