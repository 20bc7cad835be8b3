#include "base/env/uv/uv_worker.h"

#include "base/env/posix/system.h"

namespace coterie {

UvWorker::UvWorker(UvLoop& loop, const std::string& name, unsigned threads, int niceness)
    : loop_(loop), waker_(loop.raw(), [this] { call_done(); }) {
  for (unsigned i = 0; i < threads; ++i) {
    threads_.emplace_back([this, name, niceness] {
      name_thread(name);
      make_thread_nicer(niceness);
      serve();
    });
  }
}

UvWorker::~UvWorker() {
  {
    const std::scoped_lock lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_all();
  for (auto& thread : threads_) thread.join();
}

void UvWorker::submit(std::move_only_function<void()> work, std::move_only_function<void()> done) {
  {
    const std::scoped_lock lock(mutex_);
    jobs_.push_back({std::move(work), std::move(done)});
  }
  wake_.notify_one();
}

void UvWorker::serve() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return is_stopping_ || !jobs_.empty(); });
    if (jobs_.empty()) return;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job.work();
    job.work = nullptr;  // destroy the function's captures on this thread, not on the loop
    lock.lock();
    const bool is_first = done_.empty();
    done_.push_back(std::move(job.done));
    // The loop was already woken for an earlier job, and will run this job's `done`, too.
    if (!is_first) continue;
    // Release the lock before waking the loop. Otherwise the loop would wake and then have to
    // wait for the lock.
    lock.unlock();
    waker_.wake();
    lock.lock();
  }
}

void UvWorker::call_done() {
  loop_.note_event();
  // Move the callbacks to a local variable, because one of them may destroy this worker.
  std::vector<std::move_only_function<void()>> done;
  {
    const std::scoped_lock lock(mutex_);
    done.swap(done_);
  }
  for (auto& each : done) each();
}

}  // namespace coterie
