#pragma once

#include <cstdint>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/instant.h"
#include "gossip/member.h"

namespace coterie::gossip {

/// One datagram of at most limits::gossip_packet_bytes.
struct OutPacket {
  Address to;
  Bytes bytes;
};

/// An exchange of member tables to start over TCP. The caller puts `request` in a frame and sends
/// it. It passes the answer to Gossip::on_stream_reply(), or calls Gossip::on_stream_failed(). Each
/// message has at most limits::gossip_state_bytes.
struct OutExchange {
  Address to;
  Bytes request;
};

enum class EventKind : std::uint8_t {
  joined,   // a new member that is alive
  updated,  // a living member has changed its address or metadata
  // A member did not answer. It may still get requests, but other nodes should be asked, too.
  suspect,
  dead,         // a suspect did not refute the suspicion in time
  alive_again,  // a member that was suspect, was declared dead or had left is alive again
  left,         // a member announced that it is leaving
  forgotten,    // a member that died or left long ago was removed from the member table
  /// Another process uses this node's address or its id. `member` holds what is known about that
  /// process. A clash of addresses is reported only once for each node that causes it.
  conflict,
  /// Another member believes that this node has a different address, which is in `member`. Either
  /// this node had that address before, or a copy of its data directory runs there.
  elsewhere,
  /// `member` knows a newer epoch than the one given to set_epoch(). `member.epoch` names that
  /// epoch, and `member.address` is where to ask for it. Repeated at most once a second.
  epoch_ahead,
  /// `member` has the same epoch number as this node but another hash, which must never happen.
  /// Reported at most once a second.
  epoch_differs,
  /// Several messages came from another cluster or were signed with another key. `member` has the
  /// address of the last sender if it is known. Reported once.
  stranger,
};

struct Event {
  EventKind kind;
  Member member;
};

/// The work that Gossip's methods queue for their caller. After each method call, the caller sends
/// the packets, starts the member table exchanges, handles the events, and calls clear().
struct Outbox {
  std::vector<OutPacket> packets;
  std::vector<OutExchange> exchanges;
  std::vector<Event> events;
  /// When to call on_timer() next. It replaces the time that was requested before.
  Instant wake;

  void clear() {
    packets.clear();
    exchanges.clear();
    events.clear();
  }
};

}  // namespace coterie::gossip
