#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "base/env/mailbox.h"
#include "base/wire/messages_redis.h"
#include "node/redis/context.h"

namespace coterie {
class PeerCalls;
}

namespace coterie::redis {

/// Takes a message to every shard of every node that serves Redis, at most once, and adds up their
/// answers. Messages from one shard arrive in their order. Each shard has one object.
class Broadcasts : public std::enable_shared_from_this<Broadcasts> {
 public:
  using Topic = wire::Broadcast::Topic;
  struct Message {
    Topic topic;
    std::vector<Bytes> words;
  };
  /// A counter for each name. Names that would not fit into a frame are left out.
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

  /// Makes this shard known to the others. Call this first.
  void join(std::shared_ptr<Mailbox> mailbox);
  /// The listener gets the messages of all topics, and adds this shard's answer to the counts.
  void listen(Listener listener) { listeners_.push_back(std::move(listener)); }
  /// Sends a message. Calls `then`, if given, once all shards have answered or
  /// limits::redis_broadcast_patience has passed. `then` gets an error only if nothing was sent.
  void send(Message message, Then then = {}) { spread(std::move(message), true, std::move(then)); }
  /// Serves the broadcast of another node. `answer` gets the frame for that node.
  void on_frame(std::uint64_t request_id, BytesView body,
                std::move_only_function<void(Bytes)> answer);

 private:
  struct Pending {
    std::size_t missing = 1;  // the answers that have yet to come
    std::size_t bytes = 0;
    Counts counts;
    TimerId timer;
    Then then;
  };

  void spread(Message message, bool reaches_nodes, Then then);
  // These functions return how many answers will come.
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
  std::size_t pending_bytes_ = 0;
  std::uint64_t last_id_ = 0;
};

}  // namespace coterie::redis
