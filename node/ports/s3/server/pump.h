#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/env/worker.h"
#include "base/lifeline.h"
#include "node/ports/s3/formats/body.h"
#include "node/ports/s3/store/source.h"
#include "node/ports/s3/store/upload.h"

namespace coterie::s3 {

/// Moves data from a source through a BodyChecker into an upload, or into memory. The checker works
/// on another thread, on one piece at a time.
class Pump {
 public:
  /// Gets the data too, unless it went into an upload.
  using Finished = std::move_only_function<void(Outcome<Received>, Bytes data)>;

  /// `upload` may be null. `done` is called once, after the last block is stored.
  Pump(Source& source, Upload* upload, Worker& worker, BodyTerms terms, Finished done);

  /// Call this at the start, and whenever the source or the upload has made progress.
  void advance();
  void stop() { lifeline_.cut(); }

 private:
  struct Job;

  void absorb(Job& job);

  Source& source_;
  Upload* upload_;
  Worker& worker_;
  std::shared_ptr<BodyChecker> checker_;
  Finished done_;
  Bytes data_;
  std::optional<Outcome<Received>> result_;
  bool is_busy_ = false;
  Lifeline lifeline_;
};

}  // namespace coterie::s3
