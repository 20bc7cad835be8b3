#pragma once

#include <cstdint>
#include <span>

#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "ring/transition/place_quorum.h"

namespace coterie::coordinator {

/// The current time on two clocks. Deadlines use the monotonic clock; timestamps and expiry use the
/// wall clock.
struct Now {
  Instant time;
  WallTime wall;
  WallTime trusted_until = WallTime::max();  ///< see ClampedClock::trusted_until()
  bool is_clock_verified = true;             ///< see ClampedClock::is_verified()
  bool is_clock_agreed = true;
};

[[nodiscard]] inline std::uint64_t milliseconds_of(WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

/// An estimate of how likely an owner is to answer, based on gossip and connection state. The
/// coordinator uses the estimate to choose which owners to ask first, and may use it to refuse a
/// put before anything is executed. A wrong estimate costs time but never loses data.
enum class Reach : std::uint8_t {
  good,  ///< gossip says that the owner is alive, and messages can be sent to it now
  /// The owner is slow. Or gossip does not report it as alive, but this node has a connection.
  doubtful,
  /// The owner has stopped answering this node. It still gets writes, because it may only be slow.
  silent,
  /// No answer is expected from the owner, so it is asked last. This applies if nothing can be sent
  /// to it now. It also applies if the owner is neither connected nor alive according to gossip.
  none,
};

struct Owner {
  NodeId node;
  Reach reach = Reach::good;
  bool is_slow = false;  ///< see RingView::slow_nodes(); set for this node, too
};

/// This node's current knowledge of one partition: its configuration, owners and fallbacks. A
/// function that receives a Placement must not use it after returning.
struct Placement {
  PartitionId partition;
  ConfigurationNumber configuration;
  /// The nodes that hold the partition: its owners and, during a change, also its new owners. There
  /// are at most twice limits::copies_most. Owner::reach is ignored for this node itself.
  std::span<const Owner> owners;
  /// Says which of `owners` are old owners and which are new ones. It may be left empty if no
  /// change of owners is under way and the ring has no sites.
  transition::Groups groups = {};
  /// The reachable fallbacks, possibly including this node, in preference list order. Empty if
  /// fallbacks may not stand in for owners. A request uses at most places_most nodes, so further
  /// fallbacks are ignored.
  std::span<const NodeId> fallbacks = {};
  bool is_sloppy = false;
  /// True if a fallback was left out of `fallbacks` because it cannot keep more hints.
  bool are_hints_full = false;
};

}  // namespace coterie::coordinator
