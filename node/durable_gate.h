#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/bytes.h"
#include "base/env/transport.h"
#include "base/policy.h"
#include "node/coordinator/local_replica.h"
#include "storage/store.h"

namespace coterie {

/// Holds back answers and votes until the data that they depend on is durable. Answers go to other
/// nodes; votes go to this node's own coordinator.
///
/// With each answer or vote, the caller passes a log position and a Durability. The Durability says
/// whether that position must be synced or only written. Used by one thread.
class DurableGate {
 public:
  using SendFrame = std::function<void(ConnectionId, Bytes)>;
  using OnDurable = std::function<void(coordinator::Tag)>;

  DurableGate(Store& store, SendFrame send, OnDurable on_durable)
      : store_(store), send_(std::move(send)), on_durable_(std::move(on_durable)) {}

  [[nodiscard]] bool is_durable(LogPosition position, Durability durability) const;
  /// Sends `frame` once `position` is durable. Sends it at once if it is durable already.
  void answer(LogPosition position, Durability durability, ConnectionId to, Bytes frame);
  /// Tells the coordinator when `position` has become durable, so that it counts the vote of this
  /// node's copy. Call this only if `position` is not durable yet.
  void vote(LogPosition position, Durability durability, coordinator::Tag tag);
  /// Returns true if `position` is durable. Otherwise calls vote() and returns false.
  [[nodiscard]] bool durable_or_vote(LogPosition position, Durability durability,
                                     coordinator::Tag tag);
  /// Calls `then` once `position` is synced. Calls it at once if it is synced already.
  void call(LogPosition position, std::move_only_function<void()> then);
  /// Sends all answers, reports all votes and makes all calls whose positions have become durable.
  /// Call this when the store has written or synced more.
  void release();
  /// Drops everything that waits, because the store has stopped and nothing more will become
  /// durable. Peers and the coordinator give up at their deadlines.
  void drop_all();
  [[nodiscard]] std::size_t waiting() const { return synced_.size() + written_.size(); }

 private:
  struct Waiting {
    LogPosition position;
    ConnectionId to;  // 0 if this entry is a vote or a call
    coordinator::Tag tag;
    Bytes frame;
    std::move_only_function<void()> then;
  };
  /// Entries in the order of their positions. Those before `first` have been sent or reported
  /// already.
  struct Queue {
    std::vector<Waiting> all;
    std::size_t first = 0;

    [[nodiscard]] std::size_t size() const { return all.size() - first; }
    void clear();
    void drop_left();
  };

  void add(Durability durability, Waiting waiting);
  void release(Queue& queue, Durability durability);
  void check_durable(LogPosition position, Durability durability);

  Store& store_;
  SendFrame send_;
  OnDurable on_durable_;
  Queue synced_;
  Queue written_;
  // The position up to which the log was synced at the last call of check_durable().
  LogPosition synced_before_;
};

}  // namespace coterie
