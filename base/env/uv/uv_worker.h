#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_waker.h"
#include "base/env/worker.h"

namespace coterie {

/// A Worker with one or more threads. With several threads, tasks may run in any order. Completion
/// callbacks take no space in the loop's mailbox, so they run even if the mailbox is full.
class UvWorker final : public Worker {
 public:
  /// The first 15 bytes of `name` become the thread name that tools such as top show. `niceness`
  /// lowers the threads' priority relative to the calling thread.
  UvWorker(UvLoop& loop, const std::string& name, unsigned threads = 1, int niceness = 0);
  UvWorker(const UvWorker&) = delete;
  UvWorker& operator=(const UvWorker&) = delete;
  ~UvWorker() override;

  void submit(std::move_only_function<void()> work, std::move_only_function<void()> done) override;

 private:
  struct Job {
    std::move_only_function<void()> work;
    std::move_only_function<void()> done;
  };

  void serve();
  void call_done();

  UvLoop& loop_;
  UvWaker waker_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Job> jobs_;
  std::vector<std::move_only_function<void()>> done_;
  bool is_stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace coterie
