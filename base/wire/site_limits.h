#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of the traffic between sites.
namespace coterie::limits {

// A local write or its vote is held back this long, so that other frames can join its bundle.
inline constexpr auto bundle_wait = std::chrono::milliseconds(100);
// A bundle of this size, or with this many frames, leaves at once.
inline constexpr std::size_t bundle_bytes = 128U << 10;
inline constexpr std::size_t bundle_frames = 128;
// A larger frame is neither bundled nor relayed.
inline constexpr std::size_t bundled_frame_bytes = 32U << 20;
// The default limit on a node's background traffic with other sites, in bytes per second.
inline constexpr std::uint64_t site_link_rate_bytes = 16U << 20;
// Handoff to another site has this many times more records in flight, because answers take longer.
inline constexpr std::size_t far_window_factor = 8;
// A shard divides this many hints in flight among the nodes in other sites. Other calls need room,
// too.
inline constexpr std::size_t far_hints_in_flight = 1536;
// If no other site confirms the change of a register in this time, its owners there are marked.
inline constexpr auto change_confirmed_within = std::chrono::seconds(2);
// After a start or a return, owners in different sites wait this long before they compare their
// copies. Hints and the owners in the same site go first.
inline constexpr auto far_comparison_delay = std::chrono::minutes(2);
// A node announces its oldest write that no other site has confirmed, once the write is this old.
inline constexpr auto unconfirmed_announced_after = std::chrono::seconds(1);

}  // namespace coterie::limits
