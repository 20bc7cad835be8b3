#pragma once

#include <cstdint>
#include <span>

#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "ring/transition/place_quorum.h"

namespace coterie::coordinator {

/// The time of an event. Deadlines use the monotonic time, timestamps and expiry the wall clock.
struct Now {
  Instant time;
  WallTime wall;
};

/// How likely an owner is to answer, judged by gossip and by the connections. It decides which
/// owners are asked first. A put may be refused because of it, but only before anything is
/// executed. A wrong guess costs time, never data.
enum class Reach : std::uint8_t {
  good,  ///< gossip says that the owner is alive, and messages can be sent to it now
  /// Gossip does not say that the owner is alive, but there is a connection to it.
  doubtful,
  /// Either no message can be sent to the owner now, or it is neither connected nor alive according
  /// to gossip. Such an owner is asked last, and no answer is expected from it.
  none,
};

struct Owner {
  NodeId node;
  Reach reach = Reach::good;
};

/// The configuration, owners and fallbacks of one partition, as this node knows them now. It is
/// valid only during the call that it is passed to.
struct Placement {
  PartitionId partition;
  ConfigurationNumber configuration;
  /// The nodes that hold the partition: its owners and, during a change, also its new owners. There
  /// are at most twice limits::replicas_most. Owner::reach is ignored for this node itself.
  std::span<const Owner> owners;
  /// Says which of `owners` are old owners and which are new ones. If there are no old owners, no
  /// change is under way.
  transition::Groups groups = {};
  /// The fallbacks that can be reached, in the order of the preference list. If this node is a
  /// fallback, it is among them. Empty if fallbacks may not take the place of owners. Only as many
  /// are used as places_most allows.
  std::span<const NodeId> fallbacks = {};
  bool is_sloppy = false;
  /// True if a fallback was left out of `fallbacks` because it cannot keep more hints.
  bool are_hints_full = false;
};

}  // namespace coterie::coordinator
