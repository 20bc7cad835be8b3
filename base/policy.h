#pragma once

#include <cstdint>
#include <string_view>

namespace coterie {

/// Determines when an owner may acknowledge a write (docs/architecture.md, Disk). The numeric
/// values are part of the epoch's encoding.
enum class Durability : std::uint8_t {
  commit = 0,  ///< the owner acknowledges a write after the log is synced
  /// The owner acknowledges a write once it is in the log file. The log is synced within
  /// limits::interval_sync.
  interval = 1,
};

/// The guarantee that a bucket gives for concurrent writes to the same record. The numeric values
/// are part of the epoch's encoding.
enum class BucketKind : std::uint8_t {
  eventual = 0,  ///< all writes are accepted, and the bucket's Resolver picks the values to keep
  /// Changes happen one after the other. One change can include several records with the same
  /// partition key, and is atomic (docs/architecture.md, Linearizable buckets).
  linearizable = 1,
};

/// Determines how concurrent values of a key are resolved. The numeric values are part of the
/// epoch's encoding.
enum class Resolver : std::uint8_t {
  siblings = 0,  ///< all values are kept until a client resolves them
  lww = 1,       ///< the value with the greatest (timestamp, dot) wins
  merge = 2,     ///< keys are counters, sets, maps or texts, whose concurrent changes all count
};

[[nodiscard]] constexpr std::string_view name_of(Resolver resolver) {
  if (resolver == Resolver::siblings) return "siblings";
  return resolver == Resolver::lww ? "lww" : "merge";
}

/// Says in which sites a request needs a majority of the owners. A later value asks for more. The
/// numeric values are part of the epoch's encoding.
enum class SiteQuorum : std::uint8_t {
  none = 0,   ///< the request needs a number of owners, wherever they are
  local = 1,  ///< in the site of the client
  each = 2,   ///< in every site
};

/// How records are compressed on disk and between nodes. The numeric values are part of the epoch's
/// encoding and of the stored values.
enum class Compression : std::uint8_t { none = 0, lz4 = 1, zstd = 2 };

}  // namespace coterie
