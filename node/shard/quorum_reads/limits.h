#pragma once

#include <cstddef>

/// The limits of quorum reads of registers. A read that exceeds one of them goes to its
/// coordinator.
namespace coterie::limits {

/// The registers of one quorum read.
inline constexpr std::size_t quorum_read_registers = 1024;
/// The largest register of a quorum read. Its first one may be larger if the follower's own copy is
/// synced.
inline constexpr std::size_t quorum_read_record_bytes = 16U << 10;
/// The unanswered messages of a shard to other nodes.
inline constexpr std::size_t quorum_read_messages = 1024;
/// A shard begins no further quorum read while it waits for this many registers, or holds these
/// bytes.
inline constexpr std::size_t quorum_read_registers_a_shard = 8192;
inline constexpr std::size_t quorum_read_bytes_a_shard = 16U << 20;

}  // namespace coterie::limits
