#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/wire/codec.h"
#include "node/coordinator/common/outbox.h"
#include "node/peers/peer_links.h"
#include "node/service/owned_messages.h"

namespace coterie {

/// Forwards a client's request to an owner of its key, and relays the answer. A request is never
/// forwarded a second time by that owner. Used by one thread.
class Forwards {
 public:
  struct Parts {
    const Clock& clock;
    Timers& timers;
    PeerLinks& links;
    /// Receives the owner's answer, which may be a frame of any kind.
    std::function<void(coordinator::ClientHandle, const wire::FrameHeader&, BytesView body)> answer;
    std::function<void(coordinator::ClientHandle, const Error&)> failed;
    /// Gets a request whose owner is silent or lost. Returns true if it has sent the request to
    /// another owner, executed it or ended it. The first owner's answer is then ignored.
    std::function<bool(coordinator::ClientHandle, const service::AnyRequest&, Instant until)> stuck;
    std::function<void()> settle;
  };

  explicit Forwards(Parts parts)
      : parts_(std::move(parts)), watch_(parts_.clock, parts_.timers, [this] { watch_links(); }) {}
  ~Forwards();

  /// Forwards the request to the first reachable node in `owners`. If there is none, the request
  /// fails with `unavailable`.
  ///
  /// If a client retries a put, the put goes to the same owner as before, over the same connection.
  /// If that is impossible, it fails with `unknown_outcome`, because another owner would not
  /// recognize the request id and would write the value a second time.
  ///
  /// If an owner refuses a put without executing it, the put goes to the next owner, unless the
  /// error shows that this would not help. A put that the client has retried never moves to another
  /// owner, because an earlier attempt may have been executed.
  void pass_on(coordinator::ClientHandle client, service::AnyRequest message,
               std::span<const PeerLinks::Target> owners, Instant deadline);
  /// Returns true if the put was forwarded to another node, which may have executed it.
  [[nodiscard]] bool has_passed_on(RequestId put);
  /// If the frame is the answer to a forwarded request, handles it and returns true.
  bool on_frame(const wire::FrameHeader& header, BytesView body);
  void on_peer_lost(const PeerLinks::Target& peer);
  /// Offers the peer's requests to Parts::stuck.
  void on_peer_silent(const PeerLinks::Target& peer);
  [[nodiscard]] std::uint64_t passed_on() const { return passed_on_; }
  /// Returns the owner that the most recently finished request was forwarded to. The answer and
  /// error callbacks may call this.
  [[nodiscard]] NodeId last_owner() const { return last_owner_; }

 private:
  struct Pending {
    coordinator::ClientHandle client;
    PeerLinks::Target owner;
    ConnectionId connection;
    bool is_put = false;
    bool may_change = false;  // true for a put, or a call that may change data
    TimerId timer;
    Instant sent;
    Instant deadline;
    Bytes frame;
    // The remaining fields are used only for puts.
    RequestId request;
    // The owners to ask if `owner` refuses the put. The last one in the list is asked first.
    std::vector<PeerLinks::Target> others;
  };
  /// Records which owner a put was forwarded to.
  struct Asked {
    PeerLinks::Target owner;
    Instant until;
    bool is_lost = false;  ///< whether the connection to the owner has ended since the put was sent
    bool is_retry = false;  ///< whether the owner may only confirm the put
    unsigned tries = 1;
  };
  /// Retries a refused put at another owner. Returns false if the refusal must be returned to the
  /// client instead.
  bool ask_another(std::uint64_t id, Pending& pending, ErrorCode refusal);
  [[nodiscard]] std::vector<std::uint64_t> sent_to(const PeerLinks::Target& peer) const;
  bool move_away(std::uint64_t id);
  [[nodiscard]] bool move_unsent_put(std::uint64_t id);
  void watch_links();
  void fail(std::uint64_t id, const char* why);
  void forget_old();

  Parts parts_;
  Alarm watch_;
  std::uint64_t next_ = 1;
  std::uint64_t passed_on_ = 0;
  NodeId last_owner_;
  std::map<std::uint64_t, Pending> pending_;
  std::unordered_map<RequestId, Asked> puts_;
  std::deque<std::pair<Instant, RequestId>> puts_by_end_;
};

}  // namespace coterie
