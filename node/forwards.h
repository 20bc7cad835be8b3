#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/wire/codec.h"
#include "node/coordinator/outbox.h"
#include "node/peer_links.h"

namespace coterie {

/// Passes clients' requests on to an owner of their key, and brings back the answers. The owner
/// does not pass such a request on again. Used by one thread.
class Forwards {
 public:
  using Message = std::variant<wire::Get, wire::Put, wire::Scan, wire::Apply>;
  /// Receives the owner's answer, which may be a frame of any kind.
  using OnAnswer =
      std::function<void(coordinator::ClientHandle, const wire::FrameHeader&, BytesView body)>;
  using OnFailed = std::function<void(coordinator::ClientHandle, const Error&)>;

  Forwards(const Clock& clock, Timers& timers, PeerLinks& links, OnAnswer answer, OnFailed failed)
      : clock_(clock),
        timers_(timers),
        links_(links),
        answer_(std::move(answer)),
        failed_(std::move(failed)) {}
  ~Forwards();

  /// Sends the request to the first of `owners` that can be reached. If there is none, the request
  /// fails with `unavailable`.
  ///
  /// If a client repeats a put, the put goes to the same owner as before, over the same connection.
  /// If that is impossible, it fails with `unknown_outcome`. Another owner would not recognize the
  /// request id and would write the value a second time.
  ///
  /// If an owner refuses a put without executing it, the put goes to the next owner, unless the
  /// error shows that this would not help. This is done only for the first try of a put, because an
  /// earlier try may have been executed.
  void pass_on(coordinator::ClientHandle client, Message message,
               std::span<const PeerLinks::Target> owners, Instant deadline);
  /// Returns true if the put was passed on to another node, which may have executed it.
  [[nodiscard]] bool has_passed_on(RequestId put);
  /// If the frame answers a request that was passed on, handles the answer and returns true.
  bool on_frame(const wire::FrameHeader& header, BytesView body);
  void on_peer_lost(const PeerLinks::Target& peer);
  [[nodiscard]] std::uint64_t passed_on() const { return passed_on_; }
  /// Returns the owner to which the most recently ended request was forwarded. The callbacks that
  /// receive answers and errors may call this.
  [[nodiscard]] NodeId last_owner() const { return last_owner_; }

 private:
  struct Pending {
    coordinator::ClientHandle client;
    PeerLinks::Target owner;
    bool is_put = false;
    bool may_change = false;  // true for a put, or a call that may change data
    TimerId timer;
    // The members from here on are used only for puts.
    RequestId request;
    Instant deadline;
    Bytes frame;
    // The owners to ask if `owner` refuses the put. The last one in the list is asked first.
    std::vector<PeerLinks::Target> others;
  };
  /// Remembers to which owner a put was passed on.
  struct Asked {
    PeerLinks::Target owner;
    Instant until;
    bool is_lost = false;  ///< whether the connection to the owner has ended since the put was sent
    unsigned tries = 1;
  };
  /// Sends a refused put to another owner. Returns false if the client must get the refusal.
  bool ask_another(std::uint64_t id, Pending& pending, ErrorCode refusal);
  void fail(std::uint64_t id, const char* why);
  void forget_old();

  const Clock& clock_;
  Timers& timers_;
  PeerLinks& links_;
  OnAnswer answer_;
  OnFailed failed_;
  std::uint64_t next_ = 1;
  std::uint64_t passed_on_ = 0;
  NodeId last_owner_;
  std::map<std::uint64_t, Pending> pending_;
  std::unordered_map<RequestId, Asked> puts_;
  std::deque<std::pair<Instant, RequestId>> puts_by_end_;
};

}  // namespace coterie
