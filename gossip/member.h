#pragma once

#include <compare>
#include <cstdint>
#include <optional>

#include "base/address.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"

namespace coterie::gossip {

/// The state of a member. If two rumours about a member have the same incarnation, the state with
/// the higher number wins. The numbers are part of the wire protocol.
enum class MemberState : std::uint8_t { alive = 1, suspect = 2, dead = 3, left = 4 };

/// The number and the hash of the newest epoch that a node knows. Other nodes see from this whether
/// their own epoch is outdated.
struct EpochMark {
  EpochNumber number;
  std::uint64_t hash = 0;

  bool operator==(const EpochMark&) const = default;
};

/// A member as this node sees it.
struct Member {
  NodeId id;
  /// The address of the member's gossip door.
  Address address;
  /// Orders the rumours about this member: a higher number is newer. Only the member itself raises
  /// it: to refute a claim that it is suspect or dead, to change `meta`, or on restart.
  std::uint64_t incarnation = 0;
  MemberState state = MemberState::alive;
  /// Metadata that the member publishes about itself, at most limits::gossip_meta_bytes. Gossip
  /// does not interpret these bytes.
  Bytes meta;
  /// The epoch in the member's last packet to this node, or zero before the first packet.
  EpochMark epoch;
  /// Since when the member has been reporting an epoch that differs from this node's; nullopt if
  /// they agree. The time starts anew whenever the member's epoch changes.
  std::optional<Instant> epoch_differs_since = std::nullopt;
  /// How long the member has reported an epoch different from this node's: the time from
  /// `epoch_differs_since` to the member's latest packet.
  Duration epoch_differed{0};
  /// When the member entered `state`, by the local clock.
  Instant since;
};

}  // namespace coterie::gossip
