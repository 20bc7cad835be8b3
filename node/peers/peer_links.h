#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env/clock.h"
#include "base/env/transport.h"
#include "base/id_map.h"
#include "base/random.h"
#include "node/common/ring_view.h"
#include "node/peers/paces.h"

namespace coterie {

/// The connections, called links, that one shard opens to the shards of other nodes. Used by one
/// thread.
/// - A link is opened when it is first used.
/// - A lost link is reopened after a random pause, so that a returning node does not get all
///   connections at once.
/// - A link that gets no answers for a while is closed and reopened, because TCP may be slow to
///   notice a broken connection.
/// - If an answer takes long, the link sends a *probe*, which a running shard answers at once. If
///   that gets no answer either, the link is *silent*. So a long request is no sign of trouble.
/// - A link that is silent or was lost stays *doubted* until the peer is heard again. Requests
///   avoid such a link, so it is probed and reopened in the background.
/// - A large frame that is still arriving counts as hearing the peer.
/// - The probes also show which nodes are slow (Paces).
///
/// docs/internals/replication.md, Silent owners, has an example.
class PeerLinks {
 public:
  struct Target {
    NodeId node;
    ShardIndex shard;

    auto operator<=>(const Target&) const = default;
  };
  using MakeHello = std::function<wire::Hello(ShardIndex theirs)>;

  /// A link's queue is full above `queue_bytes`, or if the transport says so.
  PeerLinks(const Clock& clock, Random random, MakeHello hello, std::size_t queue_bytes = SIZE_MAX)
      : clock_(clock), random_(random), hello_(std::move(hello)), queue_bytes_(queue_bytes) {}
  void attach(Transport& transport) { transport_ = &transport; }
  /// Switches to a new view, which may contain new addresses. Removed nodes are no longer
  /// contacted. If a dead node has come back, its unresponsive links are closed, and the next frame
  /// for it reconnects without the usual delay.
  void set_view(std::shared_ptr<const RingView> view);

  /// Queues a frame. Returns false if the queue is full, the frame is too large for the node, or
  /// the node is unreachable. A node is unreachable in any of these cases:
  /// - Its address is unknown.
  /// - It is dead and not connected.
  /// - It has announced that it is stopping.
  /// - The connection was lost a short time ago.
  ///
  /// `answers` says how many answers the frame will get.
  [[nodiscard]] bool send(const Target& to, Bytes&& frame, std::size_t answers = 1);
  /// Returns true if send() would accept a frame now, assuming that the queue has room. Like
  /// send(), it closes the link if the link has stopped responding.
  [[nodiscard]] bool can_send(const Target& to);
  /// Returns true if frames can be sent to the node; send() lists what prevents that. For a live
  /// node, this must be possible for all its shards. For a node that is considered dead, one open
  /// connection is enough.
  [[nodiscard]] bool is_reachable(NodeId node) const;

  /// Returns the link's connection. Its value is 0 if there is none.
  [[nodiscard]] ConnectionId connection_to(const Target& target) const;
  /// Returns true if the link has just lost `connection` before it was open. The frames in its
  /// queue have then never left this node.
  [[nodiscard]] bool has_never_opened(const Target& target, ConnectionId connection) const;

  [[nodiscard]] Paces& paces() { return paces_; }
  /// Returns true if the node is among avoided_nodes(). It may be this node.
  [[nodiscard]] bool is_slow(NodeId node) const { return !slow_.empty() && has_node(slow_, node); }
  [[nodiscard]] const std::vector<SlowNode>& slow_nodes() const { return slow_; }
  [[nodiscard]] bool is_doubted(const Target& target) const;
  [[nodiscard]] bool is_silent(const Target& target) const;
  /// Returns true if the link is known to have long round trips.
  [[nodiscard]] bool is_long(const Target& target) const;
  /// Returns the live nodes to which a link has been silent or lost for some seconds, sorted by id.
  [[nodiscard]] std::vector<Unreached> unreached() const;
  /// Returns the nodes that have not answered on any link for a while, sorted by id. If a node has
  /// no links, gossip decides.
  [[nodiscard]] std::vector<NodeId> lost_nodes() const;

  struct Health {
    bool can_send = false;
    bool is_alive = false;
    bool is_connected = false;
    bool is_doubted = false;
  };
  /// Returns the results of the functions with these names, for the shard of `node` that holds the
  /// partition. It looks the node up only once. All are false if shard_of() finds no shard.
  [[nodiscard]] Health health_of(NodeId node, PartitionId partition);
  [[nodiscard]] bool is_connected(NodeId node) const;
  /// Returns true if the node is alive according to the view.
  [[nodiscard]] bool is_alive(NodeId node) const;
  /// Returns the shard of `node` that holds the partition, or nullopt if the node is unknown.
  [[nodiscard]] std::optional<Target> shard_of(NodeId node, PartitionId partition) const;
  /// Returns the shard at the other end of a connection, or nullopt if this object did not open the
  /// connection.
  [[nodiscard]] std::optional<Target> target_of(ConnectionId connection) const;

  void on_open(ConnectionId connection, const wire::Hello& theirs);
  /// Notes that a frame has just arrived on `connection`, which shows that the peer still responds.
  /// Returns that peer, or nullopt if this object did not open the connection.
  std::optional<NodeId> on_heard(ConnectionId connection);
  /// Measures the link's round trip. Call this after on_heard() if the frame is a ring_reply.
  void on_probe_answered(ConnectionId connection);
  /// Handles a peer's announcement that it is stopping. No more requests are sent over
  /// `connection`, and the peer counts as unreachable until that connection has closed.
  void on_go_away(ConnectionId connection);
  /// Handles the loss of a connection. If this object opened the connection, it marks the link as
  /// lost, and the next take_lost() reports that link.
  void on_closed(ConnectionId connection);
  [[nodiscard]] bool has_lost() const { return !lost_.empty(); }
  /// Returns the links that have ended since the last call. Requests that were sent over them will
  /// not be answered.
  [[nodiscard]] std::vector<Target> take_lost() { return std::exchange(lost_, {}); }

  /// Probes the link if it stays quiet. Call this from time to time during a long request.
  void expect_answer(const Target& from);
  /// Doubts all links to `node` that have not just been heard, because another link to it has
  /// become silent. Otherwise each of them would delay a request of its own.
  void doubt(NodeId node);
  struct Silence {
    Target target;
    bool is_news = false;  ///< true if the link was not doubted before
  };
  /// Sends the probes and opens the links that are due. Returns the links that have become silent.
  /// Call this at next_look().
  [[nodiscard]] std::vector<Silence> look();
  /// Returns Instant::max() if look() has nothing to do.
  [[nodiscard]] Instant next_look() const {
    return transport_ == nullptr ? Instant::max() : std::min(next_look_, paces_.next_look());
  }
  /// Probes one idle link, one slow link and some busy ones, and closes the links that have been
  /// silent for long. Call this about once a second.
  void look_at_idle();
  /// Finds a cut between sites, which gossip misses if a witness reaches both. Probes one node of
  /// each other site, and all of its nodes if that fails. Call this about once a second.
  void look_at_sites(NodeId self);

 private:
  struct Link {
    Target target;
    bool is_used = false;     // true if a request was sent since the last look_at_idle()
    ConnectionId connection;  // the link's current connection, or 0 if it has none
    bool is_open = false;
    // Set once the node has announced that it is stopping: the time at which the link will be
    // closed.
    std::optional<Instant> leaves_by;
    std::uint32_t losses = 0;
    Instant retry_at;
    // The time at which the last frame arrived. Before the first frame, it is the time at which the
    // link was opened.
    Instant heard_at;
    // When this shard began to wait for an answer: the time of its first send since it last heard
    // from the peer (`heard_at`). Empty if it has sent nothing since then.
    std::optional<Instant> unheard_since;
    std::size_t unheard_bytes = 0;   // the bytes sent since `heard_at`; a probe waits behind them
    std::uint32_t unanswered = 0;    // roughly, how many answers are due
    std::size_t arriving_bytes = 0;  // how much of the next frame had arrived at the last look
    // True if the connection was opened in the background, and no request has used it yet.
    bool is_trial = false;
    ConnectionId never_opened;  // the last connection that was lost before it was open
    Instant trial_at;  // the earliest time at which a doubted link is opened in the background

    enum class Watch : std::uint8_t {
      calm,
      probed,   // nothing has been heard since a probe or a hello was sent
      overdue,  // the answer is late, but it may already wait in the socket
      silent,
    } watch = Watch::calm;
    bool is_doubted = false;
    std::optional<Instant> failing_since;  // when the link became silent or was lost
    Instant probed_at;
    std::vector<Instant> probes;  // when the unanswered probes were sent; the oldest is first
    Duration last_round_trip{0};
    // The shorter one of the last two round trips, so that a single pause of the peer does not
    // count.
    Duration round_trip{0};

    [[nodiscard]] bool may_be_probed() const {
      return is_open && !leaves_by && watch == Watch::calm;
    }
  };

  /// A node in the current view, with the information needed to send it a frame.
  struct Peer {
    NodeId node;
    bool is_alive = false;
    bool is_dead = true;       // the node is dead or has left the cluster
    bool has_address = false;  // the node's address is known, and connections to it are allowed
    bool takes_large_frames = false;
    std::uint16_t shards = 0;
    // For each shard of the node, a pointer into links_, or null if that shard was never contacted.
    std::vector<Link*> links;
    std::optional<Instant> absent_since = {};  // set while the node is not alive
  };

  [[nodiscard]] const Peer* peer(NodeId node) const;
  Link& link(const Peer* known, const Target& target);
  Link& make_link(const Peer* known, const Target& target);
  [[nodiscard]] static bool is_connected(const Peer& peer);
  [[nodiscard]] bool can_send(const Peer& known, Link& link);
  [[nodiscard]] const Link* find(const Target& target) const;
  /// Returns the link that uses this outgoing connection, or null if there is none.
  [[nodiscard]] Link* link_of(ConnectionId connection) const {
    const auto found = dialled_.find(connection);
    return found == dialled_.end() ? nullptr : found->second;
  }
  void dial(Link& link);
  void probe(Link& link);
  void measure(NodeId node);
  void measure_busy();
  void look_at_absent();
  void look_at_site(const std::vector<NodeId>& nodes);
  void hear(Link& link);
  bool hear_part_of_frame(Link& link);
  [[nodiscard]] Instant due(const Link& link) const;
  void look_by(Instant when) { next_look_ = std::min(next_look_, when); }
  [[nodiscard]] bool has_lapsed(const Link& link, bool dead) const;
  [[nodiscard]] bool has_ended(Link& link, bool dead);
  void give_up(Link& link);
  void lose(Link& link);

  const Clock& clock_;
  Random random_;
  MakeHello hello_;
  std::size_t queue_bytes_;
  Transport* transport_ = nullptr;
  std::shared_ptr<const RingView> view_;
  // The link to each shard that was ever contacted. Entries are never erased, so pointers to them
  // stay valid.
  std::map<Target, Link> links_;
  std::vector<Peer> peers_;  // the nodes of view_, sorted by id
  IdMap<NodeId, const Peer*> peers_by_id_;
  std::map<ConnectionId, Link*> dialled_;
  std::vector<Target> lost_;
  Paces paces_;
  std::vector<SlowNode> slow_;
  Instant next_look_ = Instant::max();
};

}  // namespace coterie
