#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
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
class FeedCalls {
 public:
  struct Target {
    NodeId node;
    ShardIndex shard;
  };
  /// Gets the body of the reply.
  using Done = std::move_only_function<void(Result<Bytes>)>;

  explicit FeedCalls(const Port::Parts& parts);
  FeedCalls(const FeedCalls&) = delete;
  FeedCalls& operator=(const FeedCalls&) = delete;
  ~FeedCalls();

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

  void transmit(std::uint64_t id);
  void send_waiting();
  void end(std::uint64_t id, Result<Bytes> body);

  Shard& shard_;
  Timers& timers_;
  std::map<std::uint64_t, Call> calls_;
  std::deque<std::uint64_t> waiting_;  // the calls to other nodes that are not sent yet
  std::size_t in_flight_ = 0;          // at other nodes
  std::uint64_t serial_ = 0;
  // Sending may end calls whose link is lost, so it must not happen while a caller is on the stack.
  Alarm sending_;
  Lifeline lifeline_;
};

}  // namespace coterie::rest
