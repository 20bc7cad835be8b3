#pragma once

#include <cstddef>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "gossip/core.h"
#include "gossip/outbox.h"
#include "gossip/packet.h"

namespace coterie::gossip {

/// Decides which claims about members to believe. The claim with the higher incarnation wins. At
/// the same incarnation, `left` beats `dead`, `dead` beats `suspect`, and `suspect` beats `alive`
/// (SWIM, section 4.2).
///
/// A claim that changes the member table is passed on as a rumour and reported as an event. This
/// node refutes claims against itself by raising its incarnation, which no other node may do.
class Claims {
 public:
  explicit Claims(Core& core) : core_(core) {}

  void hear(Instant now, const AliveClaim& claim, Outbox& out);
  void hear(Instant now, const SuspectClaim& claim, Outbox& out);
  /// Handles a claim by the node `messenger` that a member is dead. The claim is accepted only if
  /// this node already suspects the member, because `messenger` may have missed the news that the
  /// member is alive. Otherwise the member becomes a suspect, with `messenger` as its accuser.
  void hear(Instant now, const DeadClaim& claim, const NodeId& messenger, Outbox& out);
  void hear(Instant now, const LeftClaim& claim, Outbox& out);
  /// Merges one entry from the member table of `sender`. If the entry reports a live member as
  /// dead, this node only suspects the member, which can then refute the claim. This matters after
  /// a network split, when each half of the cluster believes that the other is dead.
  void merge(Instant now, const TableEntry& entry, const NodeId& sender, Outbox& out);

  /// Makes `target` a suspect, because this node's own probe of it failed.
  void accuse(Instant now, const NodeId& target, Outbox& out);
  /// Declares a suspected member dead if it has not refuted the suspicion in time.
  void give_up(Instant now, Outbox& out);
  /// Returns when the next suspected member is to be declared dead, or Instant::max() if no member
  /// is suspected.
  [[nodiscard]] Instant next_deadline() const;
  /// Call this after this process has stalled. Extends the timeout of each suspected member by
  /// `stalled`, and leaves the member at least enough time to answer one more ping.
  void forgive(Instant now, Duration stalled);
  /// Removes members from the member table once they have been `dead` or `left` for `forget_after`.
  void forget(Instant now, Outbox& out);
  /// Spreads this node's own member table entry as a rumour.
  void announce_self();

  /// Returns the members about which this node has received outdated claims since the last call.
  /// This node may be one of them. The caller sends their current state to the node that made the
  /// claims.
  [[nodiscard]] std::vector<NodeId> take_stale();

 private:
  void hear_of_self(const AliveClaim& claim, Outbox& out);
  void add(Instant now, const AliveClaim& claim, Outbox& out);
  void add_departed(Instant now, const TableEntry& entry, Outbox& out);
  void begin_suspicion(Instant now, Member& member, const SuspectClaim& claim, Outbox& out);
  /// Handles a claim about this node itself, refuting it if necessary, and returns true. Returns
  /// false and does nothing if the claim is about another member.
  bool answer_for_self(const NodeId& id, std::uint64_t incarnation);
  void refute(std::uint64_t incarnation);
  void note_stale(const NodeId& id);
  void pass_on(const Member& member);
  void report_conflict(const AliveClaim& claim, Outbox& out);

  Core& core_;
  std::vector<NodeId> stale_;
  std::vector<NodeId> conflicts_;
};

/// Encodes this node's view of `member` as a claim for other nodes.
[[nodiscard]] Bytes encode_claim(const Core& core, const Member& member);
[[nodiscard]] AliveClaim alive_claim(const Member& member);

}  // namespace coterie::gossip
