#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/address.h"
#include "base/ids.h"
#include "base/instant.h"
#include "gossip/claims.h"
#include "gossip/core.h"
#include "gossip/outbox.h"
#include "gossip/packet.h"
#include "gossip/sender.h"

namespace coterie::gossip {

/// Finds members that have stopped answering (SWIM, section 4.1). It pings the members in turn. If
/// one does not answer, it asks other members to ping that one, and it does the same for them.
///
/// A member that pings for this node and gets no answer reports that with a "nack". If not even the
/// nacks arrive, this node may itself be slow, so it lengthens its timeouts (Lifeguard, section
/// IV-A).
class FailureDetector {
 public:
  FailureDetector(Instant now, Core& core, Claims& claims, Sender& sender);

  void on_timer(Instant now, Outbox& out);
  [[nodiscard]] Instant next_due() const;
  /// Abandons all probes in flight. Call this after the process has stalled, because replies may
  /// have been missed.
  void start_over(Instant now);

  void on_ack(Instant now, const NodeId& from, const Ack& ack, Outbox& out);
  void on_nack(const Nack& nack);
  void on_ping_request(Instant now, const Address& from, const NodeId& asker,
                       const PingRequest& request, Outbox& out);

  /// Pings the suspects that this node itself has accused, and those that will soon be declared
  /// dead. This gives them a last chance to refute the suspicion.
  void ask_suspects(Instant now, Outbox& out);
  /// Pings one dead member. If it answers, the two nodes exchange their member tables.
  void ask_a_dead(Instant now, Outbox& out);
  /// Pings new members right away to read their clocks, because regular probing may take a long
  /// time to reach them.
  void ask_newcomers(Instant now, Outbox& out);

 private:
  struct Probe {
    NodeId target;
    std::uint32_t sequence = 0;
    Instant indirect_at;
    bool acked = false;
    bool indirect = false;
    std::uint32_t helpers = 0;
    std::uint32_t nacks = 0;
  };
  /// An indirect probe that this node runs on behalf of another member.
  struct IndirectProbe {
    Address asker_address;
    NodeId asker;
    std::uint32_t asker_sequence = 0;
    NodeId target;
    Instant nack_at;
    Instant end;
    bool nacked = false;
  };

  void begin(Instant now, Outbox& out);
  void ask_others(Instant now, Outbox& out);
  void conclude(Instant now, Outbox& out);
  [[nodiscard]] bool may_resolve(const PingRequest& request) const;
  void send_nacks(Instant now, Outbox& out);
  void ping(Instant now, const Member& member, std::uint32_t sequence, Outbox& out);

  Core& core_;
  Claims& claims_;
  Sender& sender_;
  std::uint32_t next_sequence_;
  Instant next_probe_;
  std::optional<Probe> probe_;
  /// The probes that this node is running on behalf of other members, keyed by the sequence number
  /// of this node's ping.
  std::map<std::uint32_t, IndirectProbe> indirect_probes_;
  NodeId last_helper_;  // see Settings::keeps_helper
  NodeId dead_asked_;
  std::uint32_t dead_sequence_ = 0;
};

}  // namespace coterie::gossip
