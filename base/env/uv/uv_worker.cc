#include "base/env/uv/uv_worker.h"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "base/env/posix/system.h"
#include "base/env/uv/uv_waker.h"

namespace coterie {

class UvWorker::Impl {
 public:
  Impl(UvLoop& loop, const std::string& name, unsigned threads, int niceness)
      : loop_(loop), waker_(loop.raw(), [this] { call_done(); }) {
    for (unsigned i = 0; i < threads; ++i) {
      threads_.emplace_back([this, name, niceness] {
        name_thread(name);
        make_thread_nicer(niceness);
        serve();
      });
    }
  }

  ~Impl() {
    {
      const std::scoped_lock lock(mutex_);
      is_stopping_ = true;
    }
    wake_.notify_all();
    for (auto& thread : threads_) thread.join();
  }

  void submit(std::move_only_function<void()> work, std::move_only_function<void()> done) {
    {
      const std::scoped_lock lock(mutex_);
      jobs_.push_back({std::move(work), std::move(done)});
    }
    wake_.notify_one();
  }

 private:
  struct Job {
    std::move_only_function<void()> work;
    std::move_only_function<void()> done;
  };

  void serve() {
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

  void call_done() {
    loop_.note_event();
    // Move the callbacks to a local variable, because one of them may destroy this worker.
    std::vector<std::move_only_function<void()>> done;
    {
      const std::scoped_lock lock(mutex_);
      done.swap(done_);
    }
    for (auto& each : done) each();
  }

  UvLoop& loop_;
  UvWaker waker_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Job> jobs_;
  std::vector<std::move_only_function<void()>> done_;
  bool is_stopping_ = false;
  std::vector<std::thread> threads_;
};

UvWorker::UvWorker(UvLoop& loop, const std::string& name, unsigned threads, int niceness)
    : impl_(std::make_unique<Impl>(loop, name, threads, niceness)) {}
UvWorker::~UvWorker() = default;

void UvWorker::submit(std::move_only_function<void()> work, std::move_only_function<void()> done) {
  impl_->submit(std::move(work), std::move(done));
}

}  // namespace coterie
