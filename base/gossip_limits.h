#pragma once

#include <chrono>
#include <cstddef>

#include "base/limits.h"

/// The limits of encrypted gossip.
namespace coterie::limits {

// The most gossip keys that a node accepts at the same time.
inline constexpr std::size_t gossip_keys = 8;
// A node drops a packet that was sent longer ago than this.
inline constexpr auto gossip_packet_age = std::chrono::seconds(10);
// A node drops a packet if this many later packets of the same sender have overtaken it.
inline constexpr std::size_t gossip_overtaking_packets = 32;
// A node remembers received packets to detect replays. It does so for at most this many senders.
inline constexpr std::size_t gossip_senders = 2 * gossip_members;
// The most received packets that a node holds back until their senders prove that they are recent.
inline constexpr std::size_t gossip_waiting_packets = 64;
// When two nodes exchange their gossip keys, the asking node waits this long for the answer.
inline constexpr auto gossip_keys_patience = std::chrono::seconds(3);
// Packets with unknown keys cause at most one exchange of keys in this time.
inline constexpr auto gossip_unknown_key_pause = std::chrono::milliseconds(50);

}  // namespace coterie::limits
