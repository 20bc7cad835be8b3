#pragma once

#include <chrono>
#include <cstddef>

#include "base/limits.h"

/// The limits of encrypted gossip.
namespace coterie::limits {

// The maximum number of gossip keys that a node accepts at the same time.
inline constexpr std::size_t gossip_keys = 8;
// The maximum age of a gossip packet. Older packets are dropped.
inline constexpr auto gossip_packet_age = std::chrono::seconds(10);
// A node drops a late packet if this many newer packets from the same sender have overtaken it.
inline constexpr std::size_t gossip_overtaking_packets = 32;
// The maximum number of senders whose packets a node tracks in order to detect replays.
inline constexpr std::size_t gossip_senders = 2 * gossip_members;
// The maximum number of received packets that a node holds while it waits for their senders to
// prove that the packets are not replays.
inline constexpr std::size_t gossip_waiting_packets = 64;
// The timeout for a request to exchange gossip keys with another node.
inline constexpr auto gossip_keys_patience = std::chrono::seconds(3);
// When a node receives a packet encrypted with a key that it does not know, it exchanges keys with
// the sender. It waits at least this long before it does so again.
inline constexpr auto gossip_unknown_key_pause = std::chrono::milliseconds(50);

}  // namespace coterie::limits
