#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <unordered_map>
#include <vector>

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// The statistics of one Redis command, such as GET.
struct Tally {
  std::uint64_t calls = 0;
  Duration time = {};
  std::uint64_t rejected = 0;  ///< the calls that were refused before they ran; not among `calls`
  std::uint64_t failed = 0;
};

/// An entry of SLOWLOG.
struct SlowCommand {
  std::uint64_t id = 0;
  WallTime ended;
  Duration took = {};
  std::vector<Bytes> words = {};
  Address from;
  Bytes client_name;
};

/// A connection as CLIENT LIST shows it.
struct ClientState {
  const Caller& caller;
  bool is_blocked = false;
  bool is_in_multi = false;
  std::size_t input_bytes = 0;
  std::size_t output_bytes = 0;
  std::size_t held_bytes = 0;
};

/// The state that the observers of a node share. Only Observer uses its fields.
struct Observers {
  struct Entry {
    std::shared_ptr<Mailbox> mailbox;
    std::weak_ptr<Observer> observer;
    bool has_monitors = false;
    Bytes lines = {};  ///< the lines that the shard has yet to send to its monitors
    bool is_told = false;
    bool has_lost_lines = false;
  };

  std::atomic<std::size_t> monitors = 0;
  std::mutex mutex;  ///< guards the fields below
  std::map<ShardIndex, Entry> shards;
  std::deque<SlowCommand> slow;  ///< the newest is first
  std::uint64_t slow_total = 0;
};

/// Keeps what operators can ask about the connections and commands of one shard, and reaches the
/// observers of the node's other shards. Used by that shard's thread.
class Observer : public std::enable_shared_from_this<Observer> {
 public:
  /// The shard's connections.
  struct Clients {
    std::function<std::vector<ClientState>()> list;
    /// Closes a connection at once. Do not use it for the connection whose command is running.
    std::function<void(ConnectionId)> close;
    /// Closes a connection after it has answered its running command.
    std::function<void(ConnectionId)> stop;
    /// Looks up a connection by Caller::id. Returns null if this shard has none with that id.
    std::function<const Caller*(std::uint64_t id)> find;
    /// See Blocked::unblock(). Returns false if the connection runs no blocking command.
    std::function<bool(ConnectionId, bool with_error)> unblock;
  };
  using Tallies = std::unordered_map<const Command*, Tally>;

  Observer(Context& context, Clients clients);
  Observer(const Observer&) = delete;
  Observer& operator=(const Observer&) = delete;
  ~Observer();
  /// Makes this observer known to those of the other shards. Call this before any other method.
  void join();

  [[nodiscard]] const Clients& clients() const { return clients_; }
  [[nodiscard]] Tallies& tallies() { return tallies_; }

  /// Calls `visit` on the thread of each shard, one after the other. Then passes the result of
  /// `reply` to `done` on this thread. If a shard does not answer in time, `done` gets an error.
  void visit_shards(std::function<void(Observer&)> visit, std::function<Bytes()> reply, Done done);

  /// Runs `task` on the thread of a shard, at once if that is this one. Returns false and drops the
  /// task if that shard is too busy, or is not running.
  [[nodiscard]] bool post(ShardIndex shard, std::move_only_function<void(Context&)> task);

  void add_slow(SlowCommand command);
  /// Returns the node's slow commands, newest first.
  [[nodiscard]] std::vector<SlowCommand> slow_commands() const;
  void forget_slow_commands();

  /// Returns true if any connection of the node has sent MONITOR.
  [[nodiscard]] bool is_monitored() const {
    return shared_->monitors.load(std::memory_order_relaxed) > 0;
  }
  void set_monitor(Caller& caller, bool is_monitor);
  /// Sends a line in RESP to all monitors of the node.
  void show(BytesView line);

 private:
  struct Round;
  struct Waiting {
    std::function<Bytes()> reply;
    Done done;
    TimerId timer;
  };

  static void pass_on(const std::shared_ptr<Round>& round);
  void end_round(std::uint64_t id, bool is_complete);
  void send_waiting_lines();

  Context& context_;
  std::shared_ptr<Observers> shared_;
  Clients clients_;
  Tallies tallies_;
  std::set<ConnectionId> monitors_;
  std::map<std::uint64_t, Waiting> rounds_;
  std::uint64_t last_round_ = 0;
};

}  // namespace coterie::redis
