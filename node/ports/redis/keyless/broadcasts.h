#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <vector>

#include "base/lifeline.h"
#include "node/peers/shard_calls.h"
#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Delivers a message at most once to every shard of every node that serves Redis, and sums the
/// shards' answers. Messages from one shard arrive in the order they were sent. There is one
/// instance per shard.
class Broadcasts {
 public:
  using Topic = ShardCalls::Topic;
  using Message = ShardCalls::Message;
  using Counts = ShardCalls::Counts;
  using Listener = std::function<void(const Message&, Counts&)>;
  using Then = std::move_only_function<void(Refusable<Counts>)>;

  Broadcasts(Context& context, ShardCalls& calls);

  /// Registers a callback that receives every broadcast, whatever its topic. The callback answers
  /// by adding to the `Counts` that it is given.
  void listen(Listener listener) { listeners_.push_back(std::move(listener)); }
  /// Sends a message. The optional callback `then` runs once all shards have answered, or after the
  /// timeout limits::redis_broadcast_patience. It gets an error only if nothing was sent.
  void send(Message message, Then then = {});
  /// Sends an empty question to one node. Calls `on_answer` only if the node answers in time.
  void probe(NodeId node, Duration timeout, std::move_only_function<void()> on_answer);

 private:
  struct Waiting {
    ShardCalls::SharedMessage message;
    std::size_t bytes = 0;
    Then then;
  };

  void on_message(const ShardCalls::SharedMessage& message, bool is_remote,
                  ShardCalls::Reply reply);
  void spread(ShardCalls::SharedMessage message, bool reaches_nodes, Then then);
  void start(Waiting next, bool reaches_nodes);
  /// Starts waiting broadcasts, as long as the calls to other nodes have room for them.
  void start_waiting();
  /// Returns one shard of each responsive node. Sends to the slow nodes now, without waiting.
  [[nodiscard]] std::vector<ShardCalls::Target> choose_nodes(const Message& message);

  Context& context_;
  ShardCalls& calls_;
  std::vector<Listener> listeners_;
  std::deque<Waiting> waiting_;
  std::size_t sending_ = 0;    // the broadcasts in flight that go to other nodes
  std::size_t unawaited_ = 0;  // the calls in flight to nodes that seem to be down
  bool is_starting_ = false;
  std::size_t pending_bytes_ = 0;  // the memory of the broadcasts that wait or are in flight
  Lifeline lifeline_;
};

}  // namespace coterie::redis
