#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/ports/s3/store/bucket_client.h"
#include "node/ports/s3/store/source.h"

namespace coterie::s3 {

/// Writes the blocks of one upload, and renews the upload in the index so that the collector does
/// not give it up. This class does not commit the upload; the caller does.
class Upload {
 public:
  /// `id` is the result of the index call Open. `reserved` is the size that was passed to that
  /// call.
  Upload(BucketClient bucket, UploadId id, std::uint64_t reserved, TransferHooks hooks);

  [[nodiscard]] const UploadId& id() const { return id_; }
  [[nodiscard]] bool has_room() const { return waiting_.empty(); }
  void write(Bytes data);
  /// Says that all data is written.
  void end();
  /// Returns true if a quorum has each block. Call this after end().
  [[nodiscard]] bool is_stored() const { return waiting_.empty() && in_flight_ == 0; }
  /// Stops all work. Call this after a successful commit.
  void stop();
  /// Stops, and has the blocks collected unless a commit has taken effect. Does nothing after
  /// stop().
  void abandon();

 private:
  void send_blocks();
  void renew(std::uint64_t bytes);
  void fail(const Failure& failure);

  BucketClient bucket_;
  UploadId id_;
  TransferHooks hooks_;
  std::uint64_t reserved_;
  std::uint64_t sent_bytes_ = 0;
  Bytes unfilled_;  // the beginning of the next block
  std::deque<Bytes> waiting_;
  std::size_t in_flight_ = 0;
  bool is_renewing_ = false;
  bool has_ended_ = false;
  bool is_stopped_ = false;
  Alarm renewal_;
  Lifeline lifeline_;
};

}  // namespace coterie::s3
