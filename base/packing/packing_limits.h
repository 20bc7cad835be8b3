#pragma once

#include <cstddef>

/// The limits of compression between nodes.
namespace coterie::limits {

// A shorter frame is not compressed, because that would save too little for its CPU time.
inline constexpr std::size_t packed_frame_bytes_least = 512;
// A shard keeps the last frame that it compressed, up to this size, for the next owner.
inline constexpr std::size_t packed_kept_bytes = 2U << 20;
// The maximum number of requests for which a shard remembers how to compress the answer.
inline constexpr std::size_t packed_requests = 4096;

}  // namespace coterie::limits
