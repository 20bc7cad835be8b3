#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>

#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/wire/codec.h"
#include "base/wire/site_limits.h"
#include "node/peers/peer_links.h"
#include "node/peers/relays.h"
#include "node/transfer/throttle.h"

namespace coterie {

/// Sends a shard's own requests to the shards of other nodes: for example inspections, missed
/// writes, comparisons of copies, and purges. It does not forward clients' requests. Each call ends
/// exactly once: with a reply, an error, the loss of the connection, or a timeout.
///
/// The calls that repair or fill copies in other sites share one rate limit. They wait here for
/// their turn, and their timeouts begin when they leave. Used by one thread.
class PeerCalls {
 public:
  template <class Reply>
  using Done = std::move_only_function<void(Result<Reply>)>;

  struct Parts {
    const Clock& clock;
    Timers& timers;
    PeerLinks& links;
    NodeId self;
  };

  explicit PeerCalls(const Parts& parts,
                     std::uint64_t far_bytes_a_second = limits::site_link_rate_bytes);
  PeerCalls(const PeerCalls&) = delete;
  PeerCalls& operator=(const PeerCalls&) = delete;
  ~PeerCalls();

  /// Sends `message` to the shard of `to` that holds `message.scope.partition`. Reply must be the
  /// type of the answer to this message. The wire::Kind of the answer is one higher than that of
  /// the message.
  ///
  /// Returns false if the message cannot be sent now: PeerLinks::send refuses it, or
  /// limits::peer_calls_a_shard are in progress. Then `done` is
  /// never called. Otherwise `done` is called later, never within this call. The data in the reply
  /// is valid only during `done`. Errors that `done` gets: those of the other node, corrupt (its
  /// answer is malformed), unavailable (there was no answer).
  ///
  /// If `bytes` is given, the sizes of both frames are added to it. It must live until `done` is
  /// called.
  template <class Reply, class Message>
  [[nodiscard]] bool ask(NodeId to, const Message& message, Duration patience, Done<Reply> done,
                         std::uint64_t* bytes = nullptr) {
    return ask_shard<Reply>(to, message.scope.partition, message, patience, std::move(done), bytes);
  }
  /// Sends a request like ask(), for a message that does not name its partition in a `scope` field.
  /// The message goes to the shard of node `to` that would hold `partition`.
  template <class Reply, class Message>
  [[nodiscard]] bool ask_shard(NodeId to, PartitionId partition, const Message& message,
                               Duration patience, Done<Reply> done,
                               std::uint64_t* bytes = nullptr) {
    Bytes frame = wire::encode(message, envelope(patience));
    const std::size_t frame_bytes = frame.size();
    const bool is_sent = send(to, partition, std::move(frame), patience,
                              [done = std::move(done), bytes](Answer answer) mutable {
                                if (!answer)
                                  return done(std::unexpected(std::move(answer).error()));
                                if (bytes != nullptr) *bytes += wire::header_bytes + answer->size();
                                done(wire::decode<Reply>(*answer));
                              });
    if (is_sent && bytes != nullptr) *bytes += frame_bytes;
    return is_sent;
  }

  /// Sends an encoded request to one shard, like ask(). A client waits for the answer, so the rate
  /// limit between sites does not apply.
  [[nodiscard]] bool ask_for_client(const PeerLinks::Target& to, Bytes frame, Duration patience,
                                    Done<BytesView> done);

  using Stored = std::function<void(NodeId, const Result<void>&)>;
  /// Sends a write to owners in one other site, through a relay. Returns false as ask() does.
  /// Otherwise `stored` is called later, once for each of them. An owner that is away counts as
  /// stored if the relay has both the write and a hint for it.
  [[nodiscard]] bool relay(std::span<const NodeId> to, const wire::ReplicaWrite& message,
                           Duration patience, const Stored& stored);

  /// If the frame is the reply to a pending call, completes that call and returns true.
  bool on_frame(const wire::FrameHeader& header, BytesView body);
  /// Like on_frame(), for the answer that the relay keeps a hint for an owner.
  bool on_hinted(std::uint64_t request_id);
  void on_peer_lost(const PeerLinks::Target& peer);
  /// Ends the small broadcasts to this peer, because clients wait for them. Other calls keep
  /// waiting.
  void on_peer_silent(const PeerLinks::Target& peer);
  /// See Paces::is_lagging().
  [[nodiscard]] bool is_lagging(NodeId node) const { return links_.paces().is_lagging(node); }
  /// Returns true if the link to the shard that would hold `partition` is silent.
  [[nodiscard]] bool is_silent(NodeId node, PartitionId partition) const;
  [[nodiscard]] Relays& relays() { return relays_; }
  [[nodiscard]] std::size_t in_progress() const { return pending_.size(); }

 private:
  using Answer = Result<BytesView>;
  using Settle = std::move_only_function<void(Answer)>;
  struct Pending {
    PeerLinks::Target asked;
    wire::Kind reply;
    bool ends_at_silence = false;
    bool is_limited = false;
    TimerId timer = {};
    Settle settle;
    std::function<void()> on_hinted = {};  // takes the place of `settle`; only for relayed writes
  };
  /// A frame that gets the answers of `answers` calls, from the call `first` on.
  struct Request {
    PeerLinks::Target to;
    Bytes frame;
    Duration patience;
    std::uint64_t first = 0;
    std::size_t answers = 1;
  };

  [[nodiscard]] wire::Envelope envelope(Duration patience) const;
  bool send(NodeId to, PartitionId partition, Bytes frame, Duration patience, Settle settle);
  [[nodiscard]] bool send_or_hold(Request request, bool is_limited);
  [[nodiscard]] bool transmit(Request& request);
  void send_held();
  void settle(std::uint64_t id, Answer answer);

  const Clock& clock_;
  Timers& timers_;
  PeerLinks& links_;
  Relays relays_;
  transfer::Throttle far_bytes_;
  std::deque<Request> held_;
  Alarm held_due_;
  std::uint64_t next_ = 1;
  std::map<std::uint64_t, Pending> pending_;
};

}  // namespace coterie
