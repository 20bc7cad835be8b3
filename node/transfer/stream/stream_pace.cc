#include "node/transfer/stream/stream_pace.h"

#include <chrono>

#include "base/limits.h"

namespace coterie::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration of_late = 2min;
/// The measured rate leaves out pauses that are longer than this, because no source was available
/// then.
constexpr Duration pause_most = limits::stream_patience + 1s;

}  // namespace

void StreamPace::wait(Instant now) {
  if (!since_ || now - *since_ > pause_most) since_ = now;
}

void StreamPace::count(Instant now, std::uint64_t bytes) {
  if (!since_) return;
  took_ += now - *since_;
  since_ = now;
  bytes_ += bytes;
  if (took_ < of_late) return;
  took_ /= 2;
  bytes_ /= 2;
}

void StreamPace::rest() {
  since_.reset();
}

std::uint64_t StreamPace::bytes_a_second() const {
  const std::chrono::duration<double> took = took_;
  if (took.count() == 0) return 0;
  return static_cast<std::uint64_t>(static_cast<double>(bytes_) / took.count());
}

}  // namespace coterie::transfer
