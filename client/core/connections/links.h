#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/limits.h"
#include "base/random.h"
#include "client/core/connections/ring.h"
#include "client/core/connections/unanswered.h"
#include "client/core/connections/window.h"
#include "client/results.h"

namespace coterie::client {

/// The callbacks through which `Links` reports events to ClientCore. They run on the event loop's
/// thread, sometimes from within Links::pump().
class LinkUser {
 public:
  virtual ~LinkUser() = default;
  /// Called when the connection has room for the request of this call. Returns the frame to send,
  /// or nullopt if the call has ended and there is nothing to send. `run` and `features` come from
  /// the node's hello.
  virtual std::optional<Bytes> next_frame(CallId call, TryId id, RunId run,
                                          std::uint64_t features) = 0;
  /// Called just before a queued call is sent. If the answer could not arrive before the call's
  /// deadline, fails the call and returns true.
  virtual bool drop_late(CallId call) = 0;
  /// Called when a waiting call cannot be sent over its link, for example because the node is dead.
  /// The call is no longer in the link's queue.
  virtual void on_not_sent(CallId call, const Error& why) = 0;
  /// Called when the connection was lost before the request was answered.
  virtual void on_lost(CallId call, TryId id, const Error& why) = 0;
  /// Called when a link that had to pause may send again. The callee must then call Links::pump().
  virtual void on_link_due() = 0;
};

/// Keeps a connection to each shard that the client talks to. A connection is opened on first use.
/// A lost connection is reopened if calls are waiting for it, after a random delay that grows with
/// each failure. Calls are queued here until their connection is open and has room for them.
class Links {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    Counters& counters;
    LinkUser& user;
  };
  /// Identifies a sent request: its call, the attempt of that call, and the shard that it went to.
  struct Sent {
    CallId call;
    TryId id;
    Target target;
  };

  Links(const Environment& environment, Random random);
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;
  ~Links();

  void attach(Transport& transport) { transport_ = &transport; }
  /// Closes all connections. Queued and unanswered calls are not reported to the LinkUser.
  void stop();
  /// Updates the links with the nodes' new addresses and states. If a node is dead and has no open
  /// connection, the calls queued for it are reported to LinkUser::on_not_sent().
  void set_ring(const Ring& ring);

  /// Queues the call on the link to `target`. Later, the LinkUser is asked for the call's frame, or
  /// told that the call cannot be sent. Neither happens from within enqueue().
  void enqueue(const Target& target, CallId call);
  /// Takes a waiting call out of the link's queue.
  void withdraw(const Target& target, CallId call);
  /// Sends all requests that can be sent. Call this at the end of each event.
  void pump();

  /// The state of one link. ClientCore compares these states to choose which owner to ask.
  struct Prospect {
    /// False if the node cannot be reached at present, is stopping or has asked for a pause.
    bool is_usable = true;
    /// True if a shard of the node has not answered since on_overdue().
    bool is_overdue = false;
    /// The number of requests that are queued or in flight on this link.
    std::size_t load = 0;
    bool is_lost = false;  ///< true if the link has failed, and is not open again yet
  };
  [[nodiscard]] Prospect prospect(const Target& target, Instant now) const;
  /// If no connection to the target has ever been open, returns an error that names its address and
  /// the node that reported this address. Otherwise returns nullopt.
  [[nodiscard]] std::optional<Error> unreached(const Target& target) const;
  /// Returns an error if the target has no open connection, or has been silent for `time`.
  [[nodiscard]] std::optional<Error> obstacle(const Target& target, Duration time,
                                              Instant now) const;
  [[nodiscard]] bool has_open() const;
  /// Returns true if the ring calls the target's node alive, but neither this node nor any other
  /// has ever answered at the address that the ring gives.
  [[nodiscard]] bool doubts_address(const Target& target) const;
  /// Returns true if requests or a hello are in flight and no answer has arrived for `time`.
  [[nodiscard]] bool is_silent(const Target& target, Duration time, Instant now) const;
  /// Reports that the target should have answered by now. Calls then avoid its node until the link
  /// is heard again, so the link is reopened even if no call waits for it.
  void on_overdue(const Target& target);

  [[nodiscard]] bool owns(ConnectionId connection) const {
    return by_connection_.contains(connection);
  }
  /// Returns the dialled address, or null if `connection` does not belong to a link.
  [[nodiscard]] const Address* address_of(ConnectionId connection) const;
  void on_open(ConnectionId connection, const wire::Hello& theirs);
  void on_closed(ConnectionId connection, const Error& why);
  void on_go_away(ConnectionId connection, std::uint32_t retry_after_ms);
  /// Removes the answered request from the connection's requests in flight, and returns it. Returns
  /// nullopt if no request with this id is in flight.
  [[nodiscard]] std::optional<Sent> on_reply(ConnectionId connection, std::uint64_t request_id,
                                             Instant now);
  /// Reports that the node answered a request after `took`. Fast answers raise the link's limit on
  /// requests in flight, and slow answers lower it.
  void on_done(const Target& target, bool is_scan, bool is_write, Duration took, Instant now);
  /// Reports that a request is still unanswered after `so_far`. This may lower the link's limit on
  /// requests in flight.
  void on_silence(const Target& target, bool is_write, Duration so_far, Instant now);
  /// Reports that the node answered with a timeout error after `took`. This may lower the link's
  /// limit on requests in flight, because a successful answer would have taken even longer.
  void on_late_error(const Target& target, bool is_write, Duration took, Instant now);
  /// Returns the average latency of recent answers on this link, or zero before the first answer.
  [[nodiscard]] Duration latency(const Target& target) const;
  void on_refusal(const Target& target, Duration retry_after);

 private:
  struct Link {
    Target target;
    ConnectionId connection;  // zero if there is no connection
    Address dialled;          // the address of the last connection attempt; empty before the first
    bool is_open = false;
    bool is_leaving = false;  // the node is stopping, so it gets no new requests
    // True if this link is queued in touched_, to be checked for requests that it can send.
    bool is_touched = false;
    bool was_open = false;     // true if a connection to the node's current address was ever open
    bool was_reached = false;  // true if a node has answered, even with a refusal
    RunId run;
    std::uint64_t features = 0;
    std::uint32_t losses = 0;
    Instant retry_at;
    TimerId timer;  // fires when the link may connect or send again
    std::deque<CallId> waiting;
    Unanswered unanswered;
    Window window{limits::client_requests_a_connection};
    // The start of the current wait for an answer, used to detect a silent node. It is reset
    // whenever an answer arrives, and when a request is sent with no others in flight.
    Instant heard_at;
  };

  Link& link(const Target& target);
  [[nodiscard]] const Link* find(const Target& target) const;
  void touch(Link& link);
  void pump(Link& link);
  [[nodiscard]] std::optional<CallId> take_next(Link& link);
  void dial(Link& link);
  void pump_at(Link& link, Instant at, Instant now);
  void hand_back(Link& link, const Error& why);
  void part(Link& link);
  [[nodiscard]] Error unreached(const Link& link, const std::string& why) const;
  void leave(Link& link);
  void lose(Link& link, const Error& why, Duration pause);

  Environment env_;
  Random random_;
  Transport* transport_ = nullptr;
  Ring ring_;
  std::map<Target, std::unique_ptr<Link>> links_;
  std::unordered_map<ConnectionId, Link*> by_connection_;
  std::vector<Link*> overdue_;  // see on_overdue()
  std::vector<Link*> touched_;
  // A spare vector that is swapped with touched_ while requests are sent, to avoid allocations.
  std::vector<Link*> pumped_;
  std::uint64_t last_try_ = 0;
};

}  // namespace coterie::client
