#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "base/wire/messages_redis.h"
#include "node/peers/connections.h"
#include "node/peers/peer_calls.h"

namespace coterie::limits {

/// With this many calls pending, a shard refuses new calls to a single local shard. The calls
/// to other nodes count towards peer_calls_a_shard.
inline constexpr std::size_t local_calls_a_shard = 1U << 18;
/// ShardCalls::queue_frame() has at most this many remote calls in flight. More wait.
inline constexpr std::size_t queued_calls_in_flight = 2048;
/// A shard searches its calls for timeouts at most this often, so a call may end that much late.
inline constexpr auto call_timeout_step = std::chrono::milliseconds(10);
/// The total size of the names in one ShardCalls::Counts.
inline constexpr std::size_t counted_name_bytes = 4U << 20;

}  // namespace coterie::limits

namespace coterie {

/// Lets one shard call any shard of the cluster, and serves the calls of the others. A call reaches
/// another node through a link, and a sibling (another shard of this node) through its mailbox.
///
/// - A call is delivered at most once. The calls from one shard to another arrive in order.
/// - A function that returns false has sent nothing, and never calls `done`. The node cannot be
///   reached, the mailbox is full, or a limit is reached.
/// - Otherwise `done` is called exactly once, at most limits::call_timeout_step after the timeout.
///   If the shard is destroyed first, `done` is never called.
/// - The caller chooses the nodes to ask. Only it knows which releases serve its topic, and whether
///   a slow node is worth waiting for.
///
/// Used by the shard's thread. Handlers and callbacks stay on that thread; only data crosses over.
class ShardCalls {
 public:
  using Topic = wire::Broadcast::Topic;
  using Target = PeerLinks::Target;
  using Task = std::function<void(ShardCalls&)>;
  struct Parts {
    Target self;
    std::uint16_t shards = 1;
    const Clock& clock;
    Timers& timers;
    PeerCalls& peers;
    Connections& connections;
    /// Runs a task on a shard of this node. Returns false if its mailbox is full.
    std::function<bool(ShardIndex, Task)> post;
    /// Serves a frame as if it had arrived over Connections::inner.
    std::function<void(const wire::FrameHeader&, BytesView body)> on_frame;
    std::function<void()> settle;  ///< see Shard::settle()
  };

  struct Message {
    Topic topic;
    std::vector<Bytes> words;
  };
  /// The shards of a node read the same copy of a message.
  using SharedMessage = std::shared_ptr<const Message>;

  /// Counts by name, such as subscribers by channel. Names that would not fit into one frame are
  /// dropped.
  class Counts {
   public:
    void add(BytesView name, std::uint64_t count);
    [[nodiscard]] std::int64_t of(BytesView name) const;
    [[nodiscard]] const auto& all() const { return all_; }

   private:
    std::map<Bytes, std::uint64_t, std::less<>> all_;
    std::size_t bytes_ = 0;
  };
  /// The answer to a frame or to the topic `journal`, `survey` or `rates` is in `bytes`. All other
  /// topics use `counts`.
  struct Answer {
    Bytes bytes = {};
    Counts counts = {};
  };

  /// Sends the answer. Call it at most once, at any time. If the caller's mailbox is full, the
  /// answer is lost, and the call times out.
  using Reply = std::move_only_function<void(Answer)>;
  /// `is_remote` is true if the caller is on another node.
  using Handler = std::function<void(const SharedMessage&, bool is_remote, Reply)>;
  using FrameHandler = std::function<void(BytesView body, Reply)>;
  /// Gets the answer's bytes, which are valid only during the call. The errors are those of
  /// PeerCalls::ask().
  using Done = PeerCalls::Done<BytesView>;

  explicit ShardCalls(Parts parts);

  /// Sets the handler of a topic. A topic without a handler gets an empty answer.
  void serve(Topic topic, Handler handler) { handlers_[topic] = std::move(handler); }
  /// Lets `handler` take this node's frames of one kind, in place of Parts::on_frame. It answers
  /// with the body of the reply.
  void serve(wire::Kind kind, FrameHandler handler) { frame_handlers_[kind] = std::move(handler); }

  /// Asks one shard. If another node has fewer shards, the index wraps around. If `to` is this
  /// shard, its handler runs during this call, and so may `done`.
  [[nodiscard]] bool ask(const Target& to, const wire::Broadcast& message, Duration timeout,
                         Done done);
  /// Sends an encoded request that has a message kind of its own. `done` gets the body of the
  /// reply, and never runs during this call.
  [[nodiscard]] bool ask_frame(const Target& to, Bytes frame, Duration timeout, Done done);
  /// Like ask_frame(), for callers with many long calls, such as feeds. A call to another node
  /// waits in a queue for room. `timeout` includes that wait. Every failure goes to `done`.
  void queue_frame(const Target& to, Bytes frame, Duration timeout, Done done);

  struct AskAll {
    Duration timeout;
    std::vector<Target> remote = {};  ///< the shards to ask on other nodes
    /// Optional. Gets the bytes of each answer as it arrives, or no bytes after a failure.
    std::function<void(NodeId from, BytesView)> on_answer = {};
    /// Gets the sum of the counts, once all shards have answered or the time is up.
    std::move_only_function<void(Counts)> done = {};
  };
  /// Asks all shards of this node, and those in `call.remote`. It skips a shard that it cannot
  /// reach. This shard's handler runs during this call, and so may the callbacks.
  void ask_all(const SharedMessage& message, AskAll call);

  [[nodiscard]] bool is_silent(const Target& to) const {
    return parts_.peers.is_silent(to.node, PartitionId{to.shard.value});
  }
  [[nodiscard]] bool is_lagging(NodeId node) const { return parts_.peers.is_lagging(node); }

  /// Serves a wire::Broadcast from another node. Returns false if it is malformed.
  [[nodiscard]] bool on_request(ConnectionId connection, std::uint64_t request_id, BytesView body);

 private:
  /// A call whose timeout this class keeps. It has either `done` or `all`.
  struct Pending {
    Instant until;
    std::size_t missing = 1;  // answers
    Done done = {};
    AskAll all = {};
    Counts sum = {};
  };
  struct Request {
    std::uint64_t id = 0;
    Target to;
    Bytes frame;
    Duration timeout;
  };

  [[nodiscard]] bool post_frame(Request request);
  void send_queued();
  [[nodiscard]] std::uint64_t next_id();
  Pending& await(std::uint64_t id, Duration timeout, Done done);
  [[nodiscard]] bool deliver(ShardIndex shard, std::uint64_t id, const SharedMessage& message);
  void handle(const SharedMessage& message, bool is_remote, Reply reply);
  void handle_frame(const wire::FrameHeader& header, BytesView body);
  void on_inner_reply(Bytes frame);
  void send_back(std::uint64_t id, Result<Answer> answer);
  void take(std::uint64_t id, NodeId from, const Result<BytesView>& bytes, const Counts& counts);
  void end(std::uint64_t id, const Result<BytesView>& bytes);
  void end_late_calls();

  Parts parts_;
  std::map<Topic, Handler> handlers_;
  std::map<wire::Kind, FrameHandler> frame_handlers_;
  std::map<std::uint64_t, Pending> pending_;
  std::uint64_t last_serial_ = 0;
  std::deque<Request> queued_;
  std::size_t queued_in_flight_ = 0;
  // Parts::settle may end calls whose link is lost, so it must not run within a caller's call.
  Alarm sending_;
  Alarm timeouts_;  // one for all calls, because a timer for each would slow down quorum reads
  Lifeline lifeline_;
};

}  // namespace coterie
