#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"

/// How the shards of a cluster divide the eviction of a bucket
/// (docs/internals/keys-on-registers.md).
namespace coterie::eviction {

/// Some keys that may be evicted. Their last uses lie between two ages.
struct Slice {
  std::uint64_t oldest_ms = 0;
  std::uint64_t newest_ms = 0;
  std::uint64_t bytes = 0;

  bool operator==(const Slice&) const = default;
};
/// The age of keys that are being deleted. It puts them before all others.
inline constexpr std::uint64_t leaving_age_ms = std::uint64_t{1} << 40;
/// Returns 0 if `then` is not before `now`.
[[nodiscard]] std::uint64_t age_ms(Instant then, Instant now);

/// What one bucket holds in the partitions for which one shard decides.
struct Portion {
  BucketId bucket;
  std::uint64_t flushes = 0;  ///< Bucket::flushes; a portion from before a flush no longer counts
  std::uint64_t bytes = 0;
  // The next three fields describe the writes at this shard; see Pacer.
  std::uint64_t waiting_bytes = 0;
  std::uint64_t saved_bytes = 0;
  std::uint64_t coming_bytes = 0;
  std::uint64_t ticket = 0;  ///< of the first waiting write, or 0; an older write has a lower one
  std::vector<Slice> slices = {};

  bool operator==(const Portion&) const = default;
};

struct Report {
  NodeId node;
  ShardIndex shard;
  /// A hash of who decides for which partition. Only reports with the same hash may be added up.
  std::uint64_t division = 0;
  std::vector<Portion> portions = {};

  bool operator==(const Report&) const = default;
};
[[nodiscard]] Bytes encode(const Report& report);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<Report> decode_report(BytesView bytes);

/// A portion, and how long ago it was reported.
struct HeardPortion {
  const Portion* portion = nullptr;
  Duration age = {};
};

struct Assessment {
  std::uint64_t bytes = 0;         ///< the size of the whole bucket
  std::uint64_t saved_bytes = 0;   ///< the sum of Portion::saved_bytes, up to its limit
  std::uint64_t coming_bytes = 0;  ///< the sum of Portion::coming_bytes
  std::uint64_t owed_bytes = 0;    ///< what the asking shard must evict, with the keys that leave
  std::uint64_t batch_bytes = 0;   ///< the part of `owed_bytes` that it may be deleting at once
  std::size_t holders = 0;         ///< the number of portions that are not empty
  bool has_first_ticket = false;   ///< true if the oldest waiting write is at the asking shard
  bool has_victims = false;        ///< false if no shard has anything to evict
};
/// Finds the age above which all keys must go, so that the bucket fits into `max_bytes`. The first
/// portion is that of the asking shard. If reports are late, two shards may evict for the same
/// excess. So each evicts in small batches, and assesses the bucket again after each.
[[nodiscard]] Assessment assess(std::span<const HeardPortion> portions, std::uint64_t max_bytes);

}  // namespace coterie::eviction
