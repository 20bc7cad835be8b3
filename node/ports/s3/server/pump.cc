#include "node/ports/s3/server/pump.h"

#include <utility>

namespace coterie::s3 {

struct Pump::Job {
  std::shared_ptr<BodyChecker> checker;
  Outcome<Bytes> piece;
  bool is_last = false;
  std::optional<Outcome<Received>> result = {};

  void run() {
    piece = checker->feed(*std::move(piece));
    if (!piece) {
      result = std::unexpected(piece.error());
    } else if (is_last) {
      result = checker->finish();
    }
  }
};

Pump::Pump(Source& source, Upload* upload, Worker& worker, BodyTerms terms, Finished done)
    : source_(source),
      upload_(upload),
      worker_(worker),
      checker_(std::make_shared<BodyChecker>(std::move(terms))),
      done_(std::move(done)) {}

void Pump::advance() {
  while (!is_busy_ && !result_ && (upload_ == nullptr || upload_->has_room())) {
    Bytes piece = source_.take();
    const bool is_last = source_.is_drained();
    if (piece.empty() && !is_last) return;
    const bool is_small = piece.size() <= limits::s3_loop_hash_bytes;
    const auto job = std::make_shared<Job>(Job{checker_, std::move(piece), is_last});
    if (is_small) {
      job->run();
      absorb(*job);
      continue;
    }
    is_busy_ = true;
    worker_.submit([job] { job->run(); }, lifeline_.guard([this, job] {
      is_busy_ = false;
      absorb(*job);
      advance();
    }));
  }
  if (!result_ || !done_ || (*result_ && upload_ != nullptr && !upload_->is_stored())) return;
  std::exchange(done_, nullptr)(*std::move(result_), std::move(data_));
}

void Pump::absorb(Job& job) {
  result_ = std::move(job.result);
  if (result_ && !*result_) return;
  if (upload_ == nullptr) {
    data_ += *job.piece;
    return;
  }
  upload_->write(*std::move(job.piece));
  if (result_) upload_->end();
}

}  // namespace coterie::s3
