#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <queue>
#include <set>
#include <utility>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/instant.h"
#include "base/random.h"
#include "gossip/gossip.h"

namespace coterie::gossip::test {

/// The delays and losses of packets.
struct Network {
  Duration delay_least = 100us;
  Duration delay_most = 5ms;
  double loss = 0;
  /// Node i is in site i % sites. Between two sites, packets take `far_delay` longer, and
  /// `far_loss` applies instead of `loss`.
  std::size_t sites = 1;
  Duration far_delay{0};
  double far_loss = 0;

  [[nodiscard]] bool is_far(std::size_t a, std::size_t b) const { return a % sites != b % sites; }
  [[nodiscard]] double loss_between(std::size_t a, std::size_t b) const {
    return is_far(a, b) ? far_loss : loss;
  }
};

/// An event that a member reported, and when.
struct Seen {
  Instant at;
  std::size_t observer;
  Event event;
};

/// Nodes that run the production code of Gossip on virtual time. The same seed always gives the
/// same run. A stalled node behaves like a stopped process: packets and timers wait. When it
/// continues, its late timers run before it reads the packets, as in a real event loop.
class World {
 public:
  World(std::size_t nodes, std::uint64_t seed, Network network = {}, Settings settings = {});
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  /// Tells every node of all others, so that they need not join.
  void introduce_all();
  /// Starts one more node, which knows no other node. Returns its index.
  std::size_t add_node();
  void join(std::size_t node, const std::vector<std::size_t>& seeds);

  void crash(std::size_t node);
  /// Starts the node again under its old id, and lets it join at the seeds. Its incarnation grows
  /// by `incarnation_step`.
  void restart(std::size_t node, const std::vector<std::size_t>& seeds,
               std::int64_t incarnation_step = 1000);
  void stall(std::size_t node, Duration duration);
  void leave(std::size_t node);
  void set_meta(std::size_t node, Bytes meta);
  /// Puts a node on one side of a split network. Nodes on different sides cannot reach each other.
  /// All nodes begin on side 0.
  void set_side(std::size_t node, int side) { nodes_[node].side = side; }

  /// A deaf node sends packets, but no packet reaches it.
  void set_deaf(std::size_t node, bool deaf) { nodes_[node].deaf = deaf; }
  /// Blocks the link between two nodes in both directions.
  void cut(std::size_t a, std::size_t b) { cuts_.insert(std::minmax(a, b)); }
  /// Delivers a packet as if `from` had sent it.
  void inject(std::size_t node, const Address& from, BytesView packet);

  void run_for(Duration duration);
  /// Runs until `done` returns true, and calls it after every event. Returns false if that takes
  /// longer than `most`.
  bool run_until(const std::function<bool()>& done, Duration most);

  [[nodiscard]] Instant now() const { return now_; }
  [[nodiscard]] std::size_t size() const { return nodes_.size(); }
  [[nodiscard]] Gossip& at(std::size_t node) { return *nodes_[node].gossip; }
  [[nodiscard]] bool running(std::size_t node) const { return nodes_[node].running; }
  [[nodiscard]] bool stalled(std::size_t node) const { return nodes_[node].stalled; }
  [[nodiscard]] static NodeId id_of(std::size_t node);
  [[nodiscard]] static Address address_of(std::size_t node);
  /// Returns the state in which `observer` sees `other`, or `left` if it does not know it.
  [[nodiscard]] MemberState state_at(std::size_t observer, std::size_t other) const;
  /// Returns whether every running node sees all other running nodes as alive.
  [[nodiscard]] bool all_alive() const;
  /// Counts how often any member reported an event of this kind about `subject`.
  [[nodiscard]] std::size_t count(EventKind kind, std::size_t subject) const;
  [[nodiscard]] std::vector<Seen>& seen() { return seen_; }
  [[nodiscard]] Random& random() { return random_; }
  [[nodiscard]] std::uint64_t packets() const { return packets_; }
  /// Returns a hash of all delivered packets and all events. It is the same for every run with the
  /// same seed.
  [[nodiscard]] std::uint64_t digest() const { return digest_; }

 private:
  enum class Kind : std::uint8_t { wake, resume, packet, request, reply, failure };
  struct Event_ {
    Instant at;
    std::uint64_t order;
    Kind kind;
    std::size_t to;
    std::size_t from;
    // The run of the receiving node for which the event is meant. A wake-up of an earlier run is
    // ignored, and so is one that a later wake-up has replaced.
    std::uint64_t run;
    Bytes bytes;
  };
  struct Later {
    bool operator()(const Event_& a, const Event_& b) const {
      return a.at != b.at ? a.at > b.at : a.order > b.order;
    }
  };
  struct Node {
    std::unique_ptr<Gossip> gossip;
    bool running = false;
    bool stalled = false;
    bool deaf = false;
    int side = 0;
    std::uint64_t run = 0;
    std::uint64_t wake_order = 0;  // the `order` of the wake-up that is valid; 0 if there is none
    Instant wake;
    std::uint64_t incarnation = 1000;
    std::vector<Event_> backlog;
  };

  void start(std::size_t node, std::int64_t incarnation_step);
  void push(Event_ event);
  void handle(Event_ event);
  void deliver(Event_& event);
  void resume(std::size_t node);
  void perform(std::size_t node);
  void mix(BytesView bytes, std::uint64_t extra);
  [[nodiscard]] Duration delay(std::size_t from, std::size_t to);
  [[nodiscard]] Duration stream_delay(std::size_t from, std::size_t to);
  [[nodiscard]] bool connected(std::size_t a, std::size_t b) const;

  Random random_;
  Network network_;
  Settings settings_;
  SipSeal seal_;
  Instant now_{};
  std::vector<Node> nodes_;
  std::set<std::pair<std::size_t, std::size_t>> cuts_;
  std::priority_queue<Event_, std::vector<Event_>, Later> queue_;
  std::uint64_t next_order_ = 1;
  Outbox out_;
  std::vector<Seen> seen_;
  std::uint64_t packets_ = 0;
  std::uint64_t digest_ = 0;
};

}  // namespace coterie::gossip::test
