#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/transport.h"
#include "node/common/port.h"
#include "node/ports/redis/server/adoption.h"
#include "node/ports/redis/server/session.h"

namespace coterie::redis {

/// While a shard's connections hold much memory, only a few of those with large commands may read.
/// The other commands wait in their sockets. Some must go on, because half a command frees nothing.
class InputTurns {
 public:
  /// A connection that holds less than this needs no turn.
  static constexpr std::size_t small_bytes = 32U << 10;

  /// `ask_again` is called from time to time for each connection in the queue.
  InputTurns(const Clock& clock, Timers& timers, std::function<void(ConnectionId)> ask_again)
      : clock_(clock), alarm_(clock, timers, [this, ask = std::move(ask_again)] {
          for (const ConnectionId id : std::deque(queue_)) ask(id);
        }) {}

  /// Adds the connection to the queue unless it is there. Returns true if it may read now.
  [[nodiscard]] bool ask(ConnectionId id) {
    const Instant now = clock_.now();
    if (queued_.insert(id).second) queue_.push_back(id);
    if (now >= turn_end_) {
      queue_.push_back(queue_.front());
      queue_.pop_front();
      turn_end_ = Instant::max();
    }
    if (turn_end_ == Instant::max()) turn_end_ = now + turn_time;
    alarm_.set(now + look_pause);
    const auto end = queue_.begin() + std::min(std::ssize(queue_), readers);
    return std::find(queue_.begin(), end, id) != end;
  }

  void leave(ConnectionId id) {
    if (queued_.empty() || queued_.erase(id) == 0) return;
    if (queue_.front() == id) turn_end_ = Instant::max();
    std::erase(queue_, id);
  }

 private:
  static constexpr std::ptrdiff_t readers = 4;
  /// A slow client loses its turn after this time.
  static constexpr auto turn_time = std::chrono::milliseconds(500);
  static constexpr auto look_pause = std::chrono::milliseconds(5);

  const Clock& clock_;
  std::deque<ConnectionId> queue_;
  std::set<ConnectionId> queued_;
  Instant turn_end_ = Instant::max();
  Alarm alarm_;
};

/// Serves the Redis connections of one shard. It moves bytes between the sockets and the sessions,
/// and enforces timeouts and memory limits on each client.
class Server final : public PortServer {
 public:
  /// `context` must hold a reference to the same LocalClient that `requests` owns.
  Server(Context context, std::unique_ptr<service::LocalClient> requests, ByteStreams& streams,
         const std::function<Extensions(Context&)>& make_extensions);

  /// Lets shard 0 choose the Redis settings of buckets for the whole node. All shards need
  /// `requests`, because they may have to copy the answers.
  void start_adoption(std::unique_ptr<service::LocalClient> requests, InterimChoices& interim,
                      Adoption::Propose propose) {
    adoption_requests_ = std::move(requests);
    if (context_.shard.value != 0) return;
    adoption_.emplace(context_, *adoption_requests_, interim, std::move(propose));
  }

  void on_open(ConnectionId id, const StreamEnds& ends) override;
  void on_bytes(ConnectionId id, BytesView bytes) override;
  void on_input_end(ConnectionId id) override;
  void on_sent(ConnectionId id) override { serve(id); }
  void on_closed(ConnectionId id) override;
  void drain() override;
  [[nodiscard]] bool is_drained() const override;

  /// Returns the total size of the commands and replies buffered by all connections.
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

 private:
  struct Connection {
    // Executes the connection's commands. Null once the connection is being closed.
    std::shared_ptr<Session> session;
    std::size_t held_bytes = 0;
    Duration silence = {};  // how long the server has waited for the rest of a command
    // Set while the session is busy. Replies that are ready after this time are sent at once.
    std::optional<Instant> gathers_until = {};
    bool is_within_command = false;
    // True if the connection is queued in due_, so that a later event continues its commands.
    bool is_due = false;
    bool has_lost_message = false;
    std::optional<Instant> closes_at = {};  // set if the client must go to another node
  };

  [[nodiscard]] Connection* find(ConnectionId id);
  void serve(ConnectionId id);
  void serve_later(ConnectionId id);
  void run_session(ConnectionId id, Connection& connection);
  [[nodiscard]] bool keeps_gathering(Connection& connection, Session::Step step) const;
  [[nodiscard]] bool has_room_to_read(ConnectionId id, const Session& session);
  void flush(ConnectionId id, Session& session);
  void push(ConnectionId id, BytesView bytes);
  void end_session(Connection& connection);
  void count_memory(ConnectionId id, Connection& connection);
  void cut_off(ConnectionId id);
  void close_silent();
  void review_users();
  void look_at_quorum();
  [[nodiscard]] bool withhold_error(Bytes& replies) const;
  /// Counts the bytes that a client sends before logging in. Returns false if they exceed the
  /// limit.
  [[nodiscard]] bool count_early_bytes(ConnectionId id, Session& session, std::size_t bytes);
  void close_connection(ConnectionId id, Connection& connection);
  /// Sends the replies that are ready and closes the connection. Its session must not be running.
  void dismiss(ConnectionId id, Connection& connection);
  [[nodiscard]] Observer::Clients observed_clients();

  Context context_;
  std::unique_ptr<service::LocalClient> requests_;
  ByteStreams& streams_;
  Waits waits_;
  std::shared_ptr<Observer> observer_;
  Extensions extensions_;
  std::unique_ptr<service::LocalClient> adoption_requests_;
  std::optional<Adoption> adoption_;
  Session::Parts session_parts_;
  std::map<ConnectionId, Connection> connections_;
  // The connections that have yet to log in, oldest first, with the number of bytes received on
  // each.
  std::map<ConnectionId, std::size_t> without_user_;
  std::vector<ConnectionId> due_;
  InputTurns input_turns_;
  Alarm due_alarm_;
  Alarm silence_alarm_;
  Alarm review_alarm_;
  Alarm quorum_alarm_;
  std::optional<Instant> cut_off_since_;
  std::size_t held_bytes_ = 0;
  bool is_draining_ = false;
};

}  // namespace coterie::redis
