#pragma once

#include <cstddef>
#include <deque>

#include "base/lifeline.h"
#include "node/ports/s3/store/bucket_client.h"
#include "node/ports/s3/store/source.h"

namespace coterie::s3 {

/// Reads the bytes that the call Read has selected, some blocks ahead. If a block is missing, it
/// fails. It never ends early.
class Download final : public Source {
 public:
  /// Takes the data and the extents out of `found`.
  Download(BucketClient bucket, Found& found, TransferHooks hooks);

  [[nodiscard]] Bytes take() override;
  [[nodiscard]] bool is_drained() const override {
    return pieces_.empty() && next_ == extents_.size();
  }

 private:
  void fetch();

  BucketClient bucket_;
  TransferHooks hooks_;
  Extents extents_;
  std::size_t next_ = 0;      // the first extent with bytes that are not asked for
  std::deque<Bytes> pieces_;  // in order; a piece is empty until its block arrives
  Lifeline lifeline_;
};

}  // namespace coterie::s3
