#pragma once

#include <cstddef>

/// The limits of glances. A read that exceeds one of them goes to its coordinator.
namespace coterie::limits {

/// The registers of one glance.
inline constexpr std::size_t glance_registers = 1024;
/// The largest register of a glance. Its first one may be larger if the guest's own copy is synced.
inline constexpr std::size_t glance_record_bytes = 16U << 10;
/// The unanswered messages of a shard to other nodes.
inline constexpr std::size_t glance_messages = 1024;
/// A shard begins no further glance while it waits for this many registers, or holds these bytes.
inline constexpr std::size_t glance_registers_a_shard = 8192;
inline constexpr std::size_t glance_bytes_a_shard = 16U << 20;

}  // namespace coterie::limits
