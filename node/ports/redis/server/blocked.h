#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "node/ports/redis/server/routing.h"
#include "node/service/local_client.h"

namespace coterie::redis {

/// Wakes clients that are blocked in a command such as BLPOP when their register changes. To learn
/// of the change, the shard asks the register's owner to watch it. Such a request cannot be
/// cancelled, so all clients that wait for the same register share one.
class Waits {
 public:
  using Register = std::pair<BucketId, Bytes>;  ///< the bucket and the partition key

  explicit Waits(service::LocalClient& requests) : requests_(requests) {}

  /// Returns a new ticket: a number that identifies a waiting client in add() and remove(). Clients
  /// with lower tickets are woken first.
  [[nodiscard]] std::uint64_t next_ticket() { return ++last_number_; }
  /// Calls `wake` once, from a later event, when the register's revision may differ from `seen`.
  void add(const Register& where, std::uint64_t ticket, std::uint64_t seen,
           std::function<void()> wake);
  void remove(const Register& where, std::uint64_t ticket);

 private:
  struct Waiter {
    std::uint64_t seen = 0;
    std::function<void()> wake;
  };
  struct Watch {
    // Identifies the latest request that asked the owner to watch the register. Replies to earlier
    // requests are ignored.
    std::uint64_t request = 0;
    // The revision sent with that request. The owner replies when the register has a higher one.
    std::uint64_t seen = 0;
    std::map<std::uint64_t, Waiter> waiters;
  };

  void ask(const Register& where, Watch& watch, std::uint64_t seen);
  void on_answer(const Register& where, std::uint64_t request,
                 const Result<wire::ApplyReply>& reply);

  service::LocalClient& requests_;
  std::map<Register, Watch> watches_;
  std::uint64_t last_number_ = 0;
};

/// Runs one blocking command, such as BLPOP. If none of its keys has data, it waits
/// until one of their registers changes, and then retries. The wait itself is
/// read-only, so no element is lost if the client disconnects during it. If a restore replaces the
/// bucket, the command goes on in the new one.
class Blocked : public std::enable_shared_from_this<Blocked> {
 public:
  Blocked(Context& context, Waits& waits, const Database& database, const Caller& caller)
      : context_(context),
        waits_(waits),
        database_(database),
        database_number_(caller.database),
        version_(caller.version),
        ticket_(waits.next_ticket()) {}

  /// Starts the command. `done` is called exactly once, possibly before start() returns.
  void start(const Command& command, Words words, Done done);
  /// Stops waiting. The callback passed to start() receives an empty reply, unless a request that
  /// is already in flight finds data.
  void interrupt();
  /// Stops waiting because the client has disconnected. A request that is still in flight may pop
  /// an element from a list. Nobody would receive that element, so it is pushed back.
  void abandon();
  /// Ends the command as if its time were over, or with the error UNBLOCKED. If a request in flight
  /// finds data, the client gets that instead. Returns false if the command is ending already.
  [[nodiscard]] bool unblock(bool with_error);
  [[nodiscard]] std::size_t held_bytes() const { return bytes_ + words_.size(); }

 private:
  /// One request of a try. If the keys have several tags, the registers are asked one by one, so
  /// that a pop takes no locks while it waits.
  struct Attempt {
    enum class Kind : std::uint8_t {
      run,    ///< the command, or its part for one key
      peek,   ///< asks whether a key exists, and learns the register's revision
      whole,  ///< the command as a transaction; a pop runs it only if a peek has hit
    };
    Kind kind = Kind::run;
    Waits::Register where;
    Bytes command = {};
    std::uint64_t seen = 0;  // the register's revision when the command found no data
  };
  /// The reasons to stop waiting. If several apply, the one listed last takes precedence.
  enum class End : std::uint8_t { none, interrupted, timed_out, abandoned };

  [[nodiscard]] Refusable<void> plan(Words words);
  void add_attempt(Attempt::Kind kind, BytesView key, Words words);
  void attempt(std::size_t index);
  void on_answer(std::size_t index, const Result<wire::ApplyReply>& reply);
  [[nodiscard]] bool move_to_new_bucket();
  void wait();
  void stop_waiting();
  void end(End why);
  [[nodiscard]] Bytes reply_without_data() const;
  void finish(Bytes answer);
  void put_back(BytesView reply);

  Context& context_;
  Waits& waits_;
  Database database_;
  std::size_t database_number_;
  Version version_;
  std::uint64_t ticket_;
  const Command* command_ = nullptr;
  Bytes words_;  // the whole command, as append_command() encodes it
  Done done_;
  std::vector<Attempt> attempts_;
  std::size_t bytes_ = 0;
  Bytes timeout_reply_;
  TimerId timer_;
  End end_ = End::none;
  bool is_waiting_ = false;
  bool has_waited_ = false;
  bool ends_with_error_ = false;
  bool has_hit_ = false;  // true if this try must run the whole command
};

}  // namespace coterie::redis
