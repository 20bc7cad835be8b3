#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>

#include "base/lifeline.h"
#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/server/paused_extents.h"
#include "node/ports/s3/store/download.h"

namespace coterie::s3 {

class Exchange;

/// Sends the blocks of an object to a client, however slowly that reads. While it waits for the
/// client, others may take its slot. It then keeps only its place, and reads the block again later.
class Viewer {
 public:
  /// The viewers of a shard. The first one has been waiting longest for its client.
  using All = std::list<Viewer*>;

  /// The exchange must have a slot. `found` is the reply to `read`.
  Viewer(Exchange& exchange, Read read, Found found, Response head);
  Viewer(const Viewer&) = delete;
  Viewer& operator=(const Viewer&) = delete;
  ~Viewer();

  /// Call this at the start, and whenever the client has read what was sent.
  void advance();
  void stop() { lifeline_.cut(); }

 private:
  void fetch();
  void find_rest();
  void send_piece();
  void give_up_slot();

  Exchange& exchange_;
  All& all_;
  All::iterator place_;
  Read read_;
  UploadId upload_;
  Response head_;
  std::uint64_t offset_;  // of the next byte to send, in the object
  std::uint64_t end_;
  Extents extents_;       // begin at `offset_`, but may end before `end_`
  PausedExtents paused_;  // the same while it has no slot
  std::unique_ptr<Download> download_;
  Bytes block_;
  std::size_t block_offset_ = 0;
  bool is_waiting_ = false;  // for a slot, or for the index
  Lifeline lifeline_;
};

}  // namespace coterie::s3
