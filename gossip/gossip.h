#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/random.h"
#include "gossip/cluster_tag.h"
#include "gossip/counters.h"
#include "gossip/member.h"
#include "gossip/outbox.h"
#include "gossip/peer_clocks.h"
#include "gossip/seal.h"
#include "gossip/settings.h"

namespace coterie::gossip {

/// Finds out which nodes are alive. The protocol is SWIM (Das, Gupta and Motivala 2002) with the
/// three Lifeguard extensions (Dadgar, Phillips and Currey 2018), as in HashiCorp's memberlist.
///
/// This class does no I/O and is not reentrant. Every call takes `now`, which must never decrease,
/// and appends to `out`. Network input cannot cause a failure: malformed packets and packets from
/// other clusters are counted and dropped.
///
/// Gossip's view of who is alive only helps to choose the nodes that get requests. The epoch alone
/// says which nodes own data. Members are identified by node id.
class Gossip {
 public:
  struct Options {
    NodeId id;
    /// The address at which other nodes reach this node's gossip door.
    Address address;
    /// The incarnation with which this run begins. It must be higher than all incarnations of
    /// earlier runs, and below 2^62. The wall clock in milliseconds is a good choice.
    std::uint64_t incarnation = 0;
    /// Metadata that is published to other nodes, at most limits::gossip_meta_bytes long. Gossip
    /// does not interpret it.
    Bytes meta;
    ClusterTag cluster;
    EpochMark epoch;
    Settings settings;
  };

  /// `seal` must outlive this object. Nothing is sent before the first join() or on_timer().
  Gossip(Instant now, Options options, const PacketSeal& seal, Random random);
  ~Gossip();
  Gossip(const Gossip&) = delete;
  Gossip& operator=(const Gossip&) = delete;

  /// Exchanges member tables with each seed, except this node's own address. A failed seed is
  /// retried until a live member is known at its address. Keeps at most limits::gossip_seeds seeds.
  void join(Instant now, const std::vector<Address>& seeds, Outbox& out);
  /// Exchanges member tables with a random live member now. Packets can miss a node, which then
  /// learns of a new member only at its next exchange.
  void refresh(Instant now, Outbox& out);
  /// Announces that this node is leaving, so that other nodes do not think it has failed. Keep
  /// calling on_timer() and on_packet() until may_stop() returns true or your own timeout expires.
  void leave(Instant now, Outbox& out);
  /// Returns true if leave() was called and its announcement has been sent often enough to reach
  /// all members.
  [[nodiscard]] bool may_stop() const;

  /// Does the work that is due: probes members, declares suspects dead, spreads rumours and
  /// exchanges member tables. Call this at the time out.wake, or as soon as possible after it. If
  /// the call is late, Gossip concludes that the process was stalled.
  void on_timer(Instant now, Outbox& out);
  /// Handles a packet from the address `from`, and sends any answers there. `wall` is this node's
  /// wall-clock time, which is used only in answers to pings.
  void on_packet(Instant now, WallTime wall, const Address& from, BytesView bytes, Outbox& out);
  /// Handles an exchange of member tables that another node started. Returns the answer, or an
  /// error that says why the exchange is refused.
  [[nodiscard]] Result<Bytes> on_stream_request(Instant now, BytesView bytes, Outbox& out);
  /// Handles the answer in an exchange of member tables that this node started.
  void on_stream_reply(Instant now, const Address& from, BytesView bytes, Outbox& out);
  /// Reports that the exchange of member tables with `to` failed or timed out. If `to` is a seed,
  /// it is tried again later. Otherwise the next exchange with a random member is brought forward.
  void on_stream_failed(Instant now, const Address& to, Outbox& out);

  /// Changes this node's metadata (Options::meta) and tells all members, some of them at once.
  void set_local_meta(Instant now, Bytes meta, Outbox& out);
  /// Sets the newest epoch that this node knows. Every packet from now on carries it.
  void set_epoch(const EpochMark& epoch);
  /// Names the members in this node's site, if the cluster has several. Rumours go there first.
  void set_neighbours(std::vector<NodeId> neighbours);
  /// Replaces Options::settings. A probe or a suspicion that has begun keeps its times.
  void set_settings(const Settings& settings);
  /// Sets the hash of the cluster's id, once the cluster has an id. From then on, all packets carry
  /// this hash, and packets with another cluster's hash are dropped.
  void set_cluster_id(std::uint64_t id_hash);

  [[nodiscard]] const Member& self() const;
  /// Returns the member with this id, which may be this node itself. Returns nullptr if the id is
  /// unknown.
  [[nodiscard]] const Member* find(const NodeId& id) const;
  /// Returns all known members and this node, ordered by node id. The pointers are valid until the
  /// next call that changes something.
  [[nodiscard]] std::vector<const Member*> members() const;
  /// Returns the number of members that have neither died nor left, including this node.
  [[nodiscard]] std::size_t living() const;
  /// Returns the factor by which this node multiplies its probe interval and probe timeout. It is
  /// normally 1, and higher while this node itself seems slow.
  [[nodiscard]] std::uint32_t local_health_multiplier() const;
  /// Makes the answers to pings name the time on which most clocks have agreed. `base` is its
  /// offset from the monotonic clock.
  void set_agreed_time(std::optional<Duration> base);
  /// Returns pings to send over TCP, if this node has known live members but no agreed time for a
  /// while. A firewall may block UDP. Call this regularly, and pass the replies to
  /// on_stream_clock().
  [[nodiscard]] std::vector<OutExchange> stream_pings(Instant now);
  /// Answers such a ping with this node's time. Returns nullopt if `bytes` is anything else.
  [[nodiscard]] std::optional<Bytes> on_stream_ping(Instant now, WallTime wall, BytesView bytes);
  void on_stream_clock(Instant now, BytesView bytes);
  /// Returns what this node knows about the wall clocks of other nodes.
  [[nodiscard]] const PeerClocks& clocks() const;
  [[nodiscard]] const Counters& counters() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace coterie::gossip
