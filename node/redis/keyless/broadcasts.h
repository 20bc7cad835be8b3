#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "base/env/mailbox.h"
#include "base/wire/messages_redis.h"
#include "node/redis/server/context.h"

namespace coterie {
class PeerCalls;
}

namespace coterie::redis {

/// Delivers a message at most once to every shard of every node that serves Redis, and sums the
/// shards' answers. Messages from one shard arrive in the order they were sent. There is one
/// instance per shard.
class Broadcasts : public std::enable_shared_from_this<Broadcasts> {
 public:
  using Topic = wire::Broadcast::Topic;
  struct Message {
    Topic topic;
    std::vector<Bytes> words;
  };
  /// The answer to a broadcast: counts by name, such as subscribers by channel. Names that would
  /// not fit into one frame are dropped.
  class Counts {
   public:
    void add(BytesView name, std::uint64_t count);
    [[nodiscard]] std::int64_t of(BytesView name) const;
    [[nodiscard]] const auto& all() const { return all_; }

   private:
    std::map<Bytes, std::uint64_t, std::less<>> all_;
    std::size_t bytes_ = 0;
  };
  using Listener = std::function<void(const Message&, Counts&)>;
  using Then = std::move_only_function<void(const Refusable<Counts>&)>;

  /// The `Broadcasts` objects of a node, one for each shard. Use each only through its mailbox.
  struct Shards {
    struct Entry {
      std::shared_ptr<Mailbox> mailbox;
      std::weak_ptr<Broadcasts> object;
    };
    std::mutex mutex;
    std::map<ShardIndex, Entry> all;
  };

  Broadcasts(Context& context, PeerCalls& calls, std::shared_ptr<Shards> shards)
      : context_(context), calls_(calls), shards_(std::move(shards)) {}
  Broadcasts(const Broadcasts&) = delete;
  Broadcasts& operator=(const Broadcasts&) = delete;
  ~Broadcasts();

  /// Registers this shard's mailbox, so that the other shards can send it broadcasts. Call this
  /// before any other method.
  void join(std::shared_ptr<Mailbox> mailbox);
  /// Registers a callback that receives every broadcast, whatever its topic. The callback answers
  /// by adding to the `Counts` that it is given.
  void listen(Listener listener) { listeners_.push_back(std::move(listener)); }
  /// Sends a message. The optional callback `then` runs once all shards have answered, or after the
  /// timeout limits::redis_broadcast_patience. It gets an error only if nothing was sent.
  void send(Message message, Then then = {}) { spread(std::move(message), true, std::move(then)); }
  /// Handles a broadcast from another node. The callback `answer` receives the reply frame to send
  /// back.
  void on_frame(std::uint64_t request_id, BytesView body,
                std::move_only_function<void(Bytes)> answer);

 private:
  struct Pending {
    std::size_t missing = 1;  // the number of answers still pending
    std::size_t bytes = 0;
    bool reaches_nodes = false;
    Counts counts;
    TimerId timer;
    Then then;
  };

  struct Waiting {
    Message message;
    std::size_t bytes = 0;
    Then then;
  };

  void spread(Message message, bool reaches_nodes, Then then);
  void start(Waiting next, bool reaches_nodes);
  /// Starts waiting broadcasts, as long as the calls to other nodes have room for them.
  void start_waiting();
  // These two functions send a broadcast to the other nodes and to this node's other shards,
  // respectively. Each returns the number of answers to expect.
  std::size_t ask_nodes(std::uint64_t id, const Message& message);
  std::size_t ask_shards(std::uint64_t id, const std::shared_ptr<const Message>& message);
  [[nodiscard]] Counts hear(const Message& message);
  void take(std::uint64_t id, const Counts& counts);
  void finish(std::uint64_t id);

  Context& context_;
  PeerCalls& calls_;
  std::shared_ptr<Shards> shards_;
  std::vector<Listener> listeners_;
  std::map<std::uint64_t, Pending> pending_;
  std::deque<Waiting> waiting_;
  std::size_t sending_ = 0;    // how many of `pending_` go to other nodes
  std::size_t unawaited_ = 0;  // the calls in flight to nodes that seem to be down
  bool is_starting_ = false;
  std::size_t pending_bytes_ = 0;  // the memory of `pending_` and `waiting_`
  std::uint64_t last_id_ = 0;
};

}  // namespace coterie::redis
