#include "node/ports/s3/server/viewer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "node/ports/s3/server/exchange.h"

namespace coterie::s3 {

Viewer::Viewer(Exchange& exchange, Read read, Found found, Response head)
    : exchange_(exchange),
      all_(exchange.context().viewers),
      place_(all_.insert(all_.end(), this)),
      read_(std::move(read)),
      upload_(std::move(found.object.upload)),
      head_(std::move(head)),
      offset_(found.offset),
      end_(found.offset + found.bytes),
      extents_(std::move(found.extents)),
      paused_(exchange.context().room_for_paused_extents) {
  if (all_.size() <= exchange.context().memory.s3_slots * limits::s3_viewers_a_slot) return;
  // The oldest viewer stays in the list until its connection has closed. Move it to the end, so
  // that the next new viewer does not choose it again.
  Viewer& oldest = *all_.front();
  all_.splice(all_.end(), all_, oldest.place_);
  oldest.exchange_.connection().break_off();
}

Viewer::~Viewer() {
  all_.erase(place_);
}

void Viewer::advance() {
  Connection& connection = exchange_.connection();
  Slots& slots = exchange_.context().download_slots;
  while (!is_waiting_ && !connection.is_sending()) {
    if (!slots.holds(connection.id())) {
      is_waiting_ = true;
      return slots.request_again(connection.id(), lifeline_.guard([this](bool /*is_granted*/) {
        is_waiting_ = false;
        advance();
      }));
    }
    slots.offer(connection.id(), nullptr);
    if (!paused_.is_empty()) extents_ = paused_.take();
    if (extents_.empty()) return find_rest();
    if (download_ == nullptr) fetch();
    if (block_.empty()) block_ = download_->take();
    if (block_.empty()) return;
    send_piece();
    if (offset_ < end_) continue;
    slots.release(connection.id());
    return exchange_.end(head_.status);
  }
  if (!is_waiting_) slots.offer(connection.id(), [this] { give_up_slot(); });
}

void Viewer::fetch() {
  Found rest{.extents = extents_};
  download_ = std::make_unique<Download>(exchange_.bucket(), rest, exchange_.hooks());
}

/// Asks the index for the extents that give_up_slot() has dropped.
void Viewer::find_rest() {
  is_waiting_ = true;
  read_.range = Range{offset_, end_ - 1};
  read_.if_range.clear();
  read_.part = 0;
  exchange_.call(read_, [this](Found found) {
    if (found.object.upload != upload_ || found.extents.empty()) {
      return exchange_.refuse({Fault::internal_error, "the object was replaced"});
    }
    is_waiting_ = false;
    download_.reset();
    extents_ = std::move(found.extents);
    advance();
  });
}

// What is queued here or in the kernel cannot be taken back. So many viewers get small pieces.
void Viewer::send_piece() {
  Connection& connection = exchange_.connection();
  const std::size_t share =
      exchange_.context().memory.s3_blocks * limits::s3_queued_bytes_a_block / all_.size();
  const std::size_t most =
      std::clamp(std::bit_floor(share), limits::s3_piece_bytes_least, limits::s3_block_bytes);
  connection.limit_unsent(most < limits::s3_block_bytes ? 2 * most : 0);
  if (!connection.has_begun_answer()) exchange_.begin_answer(head_, end_ - offset_);
  const std::size_t bytes = std::min(most, block_.size() - block_offset_);
  connection.send(bytes == block_.size() ? std::exchange(block_, {})
                                         : block_.substr(block_offset_, bytes));
  block_offset_ += bytes;
  if (block_offset_ >= block_.size()) {
    Bytes().swap(block_);
    block_offset_ = 0;
  }
  offset_ += bytes;
  // No block reaches over two extents.
  Extent& first = extents_.front();
  first.offset += bytes;
  first.bytes -= bytes;
  if (first.bytes == 0) extents_.erase(extents_.begin());
  all_.splice(all_.end(), all_, place_);
}

void Viewer::give_up_slot() {
  download_.reset();
  Bytes().swap(block_);
  block_offset_ = 0;
  paused_.keep(std::exchange(extents_, {}));
}

}  // namespace coterie::s3
