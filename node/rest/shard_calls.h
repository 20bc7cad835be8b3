#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "base/bytes.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/lifeline.h"
#include "node/common/alarm.h"
#include "node/common/port.h"

namespace coterie::rest {

/// Sends the frames of the native protocol that the reader of a feed has encoded. Unlike the local
/// client, it can ask one certain shard of any node, including this one. Used by one thread.
class ShardCalls {
 public:
  struct Target {
    NodeId node;
    ShardIndex shard;
  };
  /// Gets the body of the reply.
  using Done = std::move_only_function<void(Result<Bytes>)>;

  /// Carries frames between the shards of this node. Thread-safe.
  class Switchboard {
   public:
    void add(ShardIndex shard, std::function<void(Bytes)> deliver);
    /// Drops the frame if the shard does not take it. Its call then times out.
    void send(ShardIndex shard, Bytes frame);

   private:
    std::mutex mutex_;
    std::map<ShardIndex, std::function<void(Bytes)>> shards_;
  };

  ShardCalls(const Port::Parts& parts, std::shared_ptr<Switchboard> switchboard);
  ShardCalls(const ShardCalls&) = delete;
  ShardCalls& operator=(const ShardCalls&) = delete;
  ~ShardCalls();

  /// Without a target, this shard finds an owner. `done` is called once, later and within
  /// `patience`, unless this object is destroyed first.
  void send(std::optional<Target> to, Bytes frame, std::chrono::milliseconds patience, Done done);

 private:
  struct Call {
    Target to;
    Bytes frame;  ///< until it is sent
    std::chrono::milliseconds patience;
    TimerId timer;
    Done done;
  };

  void on_frame(const Bytes& frame);
  void send_waiting();
  void end(std::uint64_t id, Result<Bytes> body);

  Shard& shard_;
  Timers& timers_;
  std::shared_ptr<Switchboard> switchboard_;
  std::map<std::uint64_t, Call> calls_;
  std::deque<std::uint64_t> waiting_;  // the calls to other nodes that are not sent yet
  std::size_t in_flight_ = 0;          // at other nodes
  std::uint64_t serial_ = 0;
  // Sending may end calls whose link is lost, so it must not happen while a caller is on the stack.
  Alarm sending_;
  Lifeline lifeline_;
};

}  // namespace coterie::rest
