#include "node/ports/s3/store/upload.h"

#include <utility>

namespace coterie::s3 {

Upload::Upload(BucketClient bucket, UploadId id, std::uint64_t reserved, TransferHooks hooks)
    : bucket_(std::move(bucket)),
      id_(std::move(id)),
      hooks_(std::move(hooks)),
      reserved_(reserved),
      renewal_(bucket_.parts().clock, bucket_.parts().timers, [this] { renew(reserved_); }) {
  renewal_.set(bucket_.parts().clock.now() + bucket_.parts().options.upload_renewal);
}

void Upload::write(Bytes data) {
  const std::size_t block_bytes = bucket_.parts().options.block_bytes;
  if (unfilled_.empty() && data.size() <= block_bytes) data.swap(unfilled_);
  for (BytesView rest = data; !rest.empty() || unfilled_.size() == block_bytes;) {
    const BytesView piece = rest.substr(0, block_bytes - unfilled_.size());
    if (!piece.empty()) unfilled_.reserve(block_bytes);
    unfilled_ += piece;
    rest.remove_prefix(piece.size());
    if (unfilled_.size() == block_bytes) waiting_.push_back(std::exchange(unfilled_, {}));
  }
  send_blocks();
}

void Upload::end() {
  has_ended_ = true;
  if (!unfilled_.empty()) waiting_.push_back(std::exchange(unfilled_, {}));
  send_blocks();
}

void Upload::send_blocks() {
  const StoreOptions& options = bucket_.parts().options;
  for (; !waiting_.empty() && in_flight_ < hooks_.window(); waiting_.pop_front()) {
    const Bytes& block = waiting_.front();
    // The collector erases only the blocks that the index has allowed.
    if (sent_bytes_ + block.size() > reserved_) return renew(reserved_ + options.reserved_bytes);
    ++in_flight_;
    bucket_.put_block(id_, sent_bytes_ / options.block_bytes, block,
                      lifeline_.guard([this](const Outcome<Done>& done) {
                        if (!done) return fail(done.error());
                        --in_flight_;
                        send_blocks();
                        hooks_.on_progress();
                      }));
    sent_bytes_ += block.size();
  }
}

void Upload::renew(std::uint64_t bytes) {
  if (is_stopped_ || std::exchange(is_renewing_, true)) return;
  bucket_.call(Renew{id_, bytes}, lifeline_.guard([this, bytes](const Outcome<Done>& done) {
    // A commit may have ended the upload meanwhile. Then the commit's answer counts.
    if (has_ended_ && is_stored()) return;
    if (!done) return fail(done.error());
    is_renewing_ = false;
    reserved_ = bytes;
    renewal_.set(bucket_.parts().clock.now() + bucket_.parts().options.upload_renewal);
    send_blocks();
    hooks_.on_progress();
  }));
}

void Upload::fail(const Failure& failure) {
  lifeline_.cut();
  hooks_.on_failure(failure);
}

void Upload::stop() {
  lifeline_.cut();
  is_stopped_ = true;
}

void Upload::abandon() {
  if (is_stopped_) return;
  stop();
  // If this call fails, the collector gives the upload up later.
  bucket_.call(Abandon{id_, sent_bytes_}, [](const Outcome<Done>& /*done*/) {});
}

}  // namespace coterie::s3
