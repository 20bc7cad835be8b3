#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

#include "tests/sim/mix/scene.h"
#include "tests/sim/nodes/sdk_host.h"
#include "tools/backup/shards.h"

namespace coterie::sim {

/// Runs a program that blocks. It has a thread for its stack, but never runs at the same time as
/// the simulation, so a run stays repeatable. The program must end before this object does.
class BlockingTool {
 public:
  using Program = std::function<void(backup::ClientShards&)>;

  BlockingTool(Scene& scene, std::size_t host, Program program)
      : scene_(scene), host_(scene.cluster, host, scene.random.fork()) {
    thread_ = std::jthread([this, program = std::move(program)] {
      wait_for_turn(Turn::tool);
      backup::ClientShards shards(std::bind_front(&BlockingTool::wait, this));
      while (host_.core.epoch() == nullptr) shards.run_for(10ms);
      program(shards);
      has_ended_ = true;
      pass_turn(Turn::simulation);
    });
    go_on();
  }
  [[nodiscard]] bool has_ended() const { return has_ended_; }

 private:
  enum class Turn : std::uint8_t { simulation, tool };

  void pass_turn(Turn to) {
    const std::scoped_lock lock(mutex_);
    turn_ = to;
    changed_.notify_all();
  }
  void wait_for_turn(Turn own) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return turn_ == own; });
  }
  void go_on() {
    pass_turn(Turn::tool);
    wait_for_turn(Turn::simulation);
  }
  void wait(client::CoreAccess::Start start) {
    bool is_done = false;
    start(host_.core, [this, &is_done](const Result<bool>&) {
      is_done = true;
      if (turn_ == Turn::simulation) scene_.later({}, [this] { go_on(); });
    });
    if (is_done) return;
    pass_turn(Turn::simulation);
    wait_for_turn(Turn::tool);
  }

  Scene& scene_;
  SdkHost host_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Turn turn_ = Turn::simulation;
  bool has_ended_ = false;
  std::jthread thread_;
};

}  // namespace coterie::sim
