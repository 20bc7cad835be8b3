#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/bytes.h"
#include "base/env/transport.h"
#include "base/policy.h"
#include "node/coordinator/common/local_replica.h"
#include "storage/store.h"

namespace coterie {

/// Delays acknowledgements until the data that they depend on is durable. An acknowledgement is
/// either an answer to another node, or a vote: a notice to this node's own coordinator that the
/// local copy counts towards the quorum.
///
/// With each acknowledgement, the caller passes a log position and a Durability, which says whether
/// the log must be synced or only written up to that position. Not thread-safe.
class DurableGate {
 public:
  using SendFrame = std::function<void(ConnectionId, Bytes&&)>;
  using OnDurable = std::function<void(coordinator::Tag)>;

  DurableGate(Store& store, SendFrame send, OnDurable on_durable)
      : store_(store), send_(std::move(send)), on_durable_(std::move(on_durable)) {}

  [[nodiscard]] bool is_durable(LogPosition position, Durability durability) const;
  /// Sends `frame` once the log is durable up to `position`, or immediately if it already is.
  void answer(LogPosition position, Durability durability, ConnectionId to, Bytes&& frame);
  /// Notifies the local coordinator once the log is durable up to `position`, so that this node's
  /// copy counts towards the quorum. Call this only if `position` is not durable yet.
  void vote(LogPosition position, Durability durability, coordinator::Tag tag);
  /// Returns true if the log is already durable up to `position`. Otherwise returns false, and
  /// notifies the local coordinator once it is, as vote() does.
  [[nodiscard]] bool durable_or_vote(LogPosition position, Durability durability,
                                     coordinator::Tag tag);
  /// Calls `then` once the log is synced up to `position`, or immediately if it already is.
  void call(LogPosition position, std::move_only_function<void()> then);
  /// Releases every answer, vote and callback whose log position has become durable. Call this
  /// whenever the store has written or synced more of the log.
  void release();
  /// Until resume(), nothing counts as durable. So the shard acknowledges nothing, as if it had
  /// lost power.
  void pause() { is_paused_ = true; }
  void resume();
  /// Drops all pending answers, votes and callbacks. Call this when the store has stopped, since
  /// nothing more will become durable. Peers and the coordinator give up at their deadlines.
  void drop_all();
  [[nodiscard]] std::size_t waiting() const { return synced_.size() + written_.size(); }

 private:
  struct Waiting {
    LogPosition position;
    ConnectionId to;  // the connection to answer on; 0 for a local vote or a callback
    coordinator::Tag tag;
    Bytes frame;
    std::move_only_function<void()> then;
  };
  /// A queue of entries sorted by log position. The entries before index `first` have already been
  /// released.
  struct Queue {
    std::vector<Waiting> all;
    std::size_t first = 0;

    [[nodiscard]] std::size_t size() const { return all.size() - first; }
    void clear();
    void drop_left();
  };

  void add(Durability durability, Waiting&& waiting);
  void release(Queue& queue, Durability durability);
  void check_durable(LogPosition position, Durability durability);

  Store& store_;
  SendFrame send_;
  OnDurable on_durable_;
  Queue synced_;
  Queue written_;
  // The synced log position as last seen. Used to assert that this position never decreases.
  LogPosition synced_before_;
  bool is_paused_ = false;
};

}  // namespace coterie
