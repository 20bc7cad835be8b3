#include "node/process/loop_check.h"

#include <doctest/doctest.h>

#include <chrono>
#include <functional>
#include <future>
#include <string>
#include <thread>

namespace coterie::loop_check_test {
namespace {

struct FullMailbox final : Mailbox {
  bool post(std::move_only_function<void()> /*task*/) override { return false; }
};

ThreadUse use_of(const std::string& state, int major_faults, int cpu_ms) {
  return ThreadUse::parse("71 (shard) 0) " + state + " 1 70 70 0 -1 4194368 900 0 " +
                              std::to_string(major_faults) + " 0 12 3 0 0 20 0",
                          std::chrono::milliseconds(cpu_ms));
}

}  // namespace

TEST_CASE("a thread that computes, waits for a core or gets pages is not blocked") {
  const ThreadUse before = use_of("D", 40, 500);
  CHECK(before.major_faults == 40);
  CHECK(use_of("D", 40, 501).state_since(before) == LoopState::blocked);
  CHECK(use_of("S", 40, 500).state_since(before) == LoopState::blocked);
  CHECK(use_of("S", 40, 900).state_since(before) == LoopState::busy);
  CHECK(use_of("R", 40, 500).state_since(before) == LoopState::busy);
  CHECK(use_of("D", 41, 500).state_since(before) == LoopState::busy);
  CHECK_FALSE(ThreadUse::parse("", {}).is_runnable);
}

TEST_CASE("a blocked loop is found although its mailbox is full") {
  LoopCheck watch;
  std::promise<void> attached;
  std::promise<void> thaw;
  const auto is_attached = attached.get_future();
  const auto is_thawed = thaw.get_future();
  std::thread loop([&] {
    watch.attach();
    attached.set_value();
    is_thawed.wait();
  });
  is_attached.wait();
  FullMailbox mailbox;
  LoopState state = LoopState::busy;
  // The thread is busy until it has begun to wait.
  for (; state == LoopState::busy; std::this_thread::yield()) state = watch.poll(mailbox);
  thaw.set_value();
  loop.join();
  CHECK(state == LoopState::blocked);
}

}  // namespace coterie::loop_check_test
