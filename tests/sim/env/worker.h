#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/env/worker.h"
#include "tests/sim/env/file.h"

namespace coterie::sim {

/// Runs tasks one after the other. The world runs each task as a whole, at one instant. Then it
/// waits for the time that the task's syncs on `disk` take, and calls `done`. If the node crashes
/// before, the disk decides at random which unsynced data survives.
class SimWorker final : public Worker {
 public:
  SimWorker(SimWorld& world, NodeIndex node, SimFileSystem& disk)
      : world_(world), life_(world.life(node)), disk_(disk), random_(world.fork_random()) {}
  SimWorker(const SimWorker&) = delete;
  SimWorker& operator=(const SimWorker&) = delete;
  /// If the node is still running, runs all tasks that are waiting. If it has crashed, drops them.
  ~SimWorker() override;

  void submit(std::move_only_function<void()> work, std::move_only_function<void()> done) override;

 private:
  struct Job {
    std::move_only_function<void()> work;
    std::move_only_function<void()> done;
  };

  void begin_next();
  void run_front();
  void finish_front();

  SimWorld& world_;
  Life life_;
  SimFileSystem& disk_;
  Random random_;
  std::deque<Job> jobs_;  // the first job is the current one; its `work` is null once it has run
  EventId event_;         // the event that starts or ends the current job
};

/// Several workers. Each task goes to a random one, as with the threads that read pages from the
/// disk.
class SimPool final : public Worker {
 public:
  SimPool(SimWorld& world, NodeIndex node, SimFileSystem& disk);

  void submit(std::move_only_function<void()> work, std::move_only_function<void()> done) override;
  /// Returns a function that counts page faults, for PrefetchPool::Parts. The count grows now and
  /// then.
  [[nodiscard]] std::function<std::uint64_t()> faults();

 private:
  Random random_;
  std::uint64_t faults_ = 0;
  std::vector<std::unique_ptr<SimWorker>> workers_;
};

}  // namespace coterie::sim
