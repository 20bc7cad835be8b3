#pragma once

#include "base/log.h"
#include "node/common/port.h"

namespace coterie::sim {

/// The clients of one feature, with their oracles. A run calls the functions from prepare() on in
/// the order in which they stand here. An activity reports violations to the Scene.
class Activity {
 public:
  Activity() = default;
  Activity(const Activity&) = delete;
  Activity& operator=(const Activity&) = delete;
  virtual ~Activity() = default;

  /// Called whenever a shard starts. The activity may add a server to it.
  virtual void serve(Shard& /*shard*/, Timers& /*timers*/, Log& /*log*/) {}

  /// Creates buckets in the new cluster. It may let time pass.
  virtual void prepare() {}
  virtual void start() {}
  virtual void stop() {}
  /// Returns whether all calls have ended.
  [[nodiscard]] virtual bool is_idle() const = 0;
  /// Checks the healed cluster, and what the clients saw. It may let time pass.
  virtual void judge() {}
};

/// A server that gets no connections. Its users live in the shard, and crash and pause with it.
class InnerServer : public PortServer {
 public:
  void drain() override {}
  [[nodiscard]] bool is_drained() const override { return true; }
  void on_open(ConnectionId /*id*/, const StreamEnds& /*ends*/) override {}
  void on_bytes(ConnectionId /*id*/, BytesView /*bytes*/) override {}
  void on_input_end(ConnectionId /*id*/) override {}
  void on_sent(ConnectionId /*id*/) override {}
  void on_closed(ConnectionId /*id*/) override {}
};

}  // namespace coterie::sim
