#include "bench/floor/floor_log.h"

#include <sys/eventfd.h>

#include <utility>

namespace coterie::bench {

FloorLog::FloorLog(SyncedFile file)
    : file_(std::move(file)),
      done_(::eventfd(0, EFD_CLOEXEC)),
      thread_([this](const std::stop_token& stop) { work(stop); }) {}

void FloorLog::start(std::string batch) {
  is_busy_ = true;
  {
    const std::scoped_lock lock(mutex_);
    batch_ = std::move(batch);
  }
  has_batch_.notify_one();
}

Result<void> FloorLog::finish() {
  eventfd_t count = 0;
  ::eventfd_read(done_.get(), &count);
  is_busy_ = false;
  const std::scoped_lock lock(mutex_);
  return outcome_;
}

void FloorLog::work(const std::stop_token& stop) {
  while (true) {
    {
      std::unique_lock lock(mutex_);
      if (!has_batch_.wait(lock, stop, [this] { return !batch_.empty(); })) return;
      outcome_ = file_.append(std::exchange(batch_, {}));
    }
    ::eventfd_write(done_.get(), 1);
  }
}

}  // namespace coterie::bench
