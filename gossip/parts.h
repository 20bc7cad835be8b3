#pragma once

#include <expected>
#include <optional>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/instant.h"
#include "gossip/claims.h"
#include "gossip/core.h"
#include "gossip/epoch_watch.h"
#include "gossip/failure_detector.h"
#include "gossip/gossip.h"
#include "gossip/joiner.h"
#include "gossip/packet.h"
#include "gossip/sender.h"

namespace coterie::gossip {

/// The parts of a Gossip object. Never move this struct: the fields after `core` hold references to
/// `core`.
struct Gossip::Parts {
  Parts(Instant now, Options options, const PacketSeal& seal, Random seeded);

  void enter(Instant now);
  void finish(Instant now, Outbox& out);
  void gossip_tick(Instant now, Outbox& out);
  void reconnect_tick(Instant now, Outbox& out);
  void start_exchanges(Instant now, Outbox& out);

  /// Decodes the envelope of a gossip packet. If it is invalid or not of the kind `wanted`, counts
  /// the packet as dropped and returns the reason.
  [[nodiscard]] std::expected<Envelope, EnvelopeFault> open(BytesView bytes, EnvelopeKind wanted);
  void count(EnvelopeFault fault);
  void note_fault(EnvelopeFault fault, const Address& from, Outbox& out);
  /// Returns true if the packet carries this node's own id. Either this node sent it, or another
  /// process uses the same id.
  bool is_own(Instant now, const Header& header, const Address& from, Outbox& out);
  void note_sender(Instant now, const Header& header, const Address& from, Outbox& out);
  void receive(Instant now, WallTime wall, const Address& from, const Header& header,
               const std::vector<Message>& messages, Outbox& out);
  /// Merges the member table in `envelope` into this node's own. Returns false if the table is
  /// malformed.
  [[nodiscard]] bool merge_table(Instant now, const Envelope& envelope, const Address& from,
                                 Outbox& out);

  Core core;
  Claims claims;
  Sender sender;
  FailureDetector detector;
  Joiner joiner;
  EpochWatch epochs;
  Instant next_gossip;
  Instant next_reconnect;
  /// The time of the wake-up that was last requested in Outbox::wake, or Instant::max() before the
  /// first request.
  Instant promised = Instant::max();
  /// Until this time, packets from another process with this node's id are not reported again.
  Instant double_again;
  /// Unset while this node knows an agreed time, or no other live member.
  std::optional<Instant> next_stream_pings;
};

}  // namespace coterie::gossip
