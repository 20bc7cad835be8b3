#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace coterie {

/// An integer id. `Tag` makes each kind of id a distinct type, so that they cannot be mixed up.
template <class Tag, class Rep>
struct Id {
  Rep value{};

  constexpr auto operator<=>(const Id&) const = default;
};

/// A random 128-bit id, displayed as 32 hexadecimal digits. `Tag` makes each kind of id a distinct
/// type.
template <class Tag>
struct Id128 {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  constexpr auto operator<=>(const Id128&) const = default;
  [[nodiscard]] constexpr bool is_zero() const { return high == 0 && low == 0; }
};

/// Identifies a node. The id is generated when the node first starts, is stored in its data
/// directory, and is never reused.
using NodeId = Id128<struct NodeTag>;
/// Identifies a cluster, so that nodes of different clusters never mix. It is set in the first
/// epoch and never changes.
using ClusterId = Id128<struct ClusterIdTag>;
/// Identifies one client request. The id stays the same across nodes and across retries, so that
/// nodes can recognise a retry.
using RequestId = Id128<struct RequestTag>;
/// Identifies one run of a node's process. It is chosen at random on each start.
using RunId = Id<struct RunTag, std::uint64_t>;
/// The name under which one copy of a partition, in one run of the process, creates dots
/// (docs/architecture.md, Versions).
using ActorId = Id<struct ActorTag, std::uint64_t>;
/// The zero-based index of a partition on the ring.
using PartitionId = Id<struct PartitionTag, std::uint32_t>;
/// The number of a bucket. The epoch that creates the bucket assigns it, and it is never reused.
using BucketId = Id<struct BucketTag, std::uint32_t>;
/// The zero-based index of a shard within its node.
using ShardIndex = Id<struct ShardTag, std::uint16_t>;
/// A place on the ring.
using Token = Id<struct TokenTag, std::uint64_t>;
/// The number of a partition's configuration. The configuration says who owns the partition and at
/// which stage a change of owners is.
using ConfigurationNumber = Id<struct ConfigurationTag, std::uint64_t>;
/// The durable purge counter of one copy of a partition.
using Generation = Id<struct GenerationTag, std::uint64_t>;

/// The number of an epoch. An epoch of a later lineage is newer than all epochs of earlier
/// lineages.
struct EpochNumber {
  std::uint32_t lineage = 0;
  std::uint64_t number = 0;

  constexpr auto operator<=>(const EpochNumber&) const = default;
};

/// Formats a 128-bit number as 32 hexadecimal digits.
[[nodiscard]] std::string to_hex(std::uint64_t high, std::uint64_t low);
/// Formats a 64-bit number as 16 hexadecimal digits.
[[nodiscard]] std::string to_hex(std::uint64_t value);
/// Parses a 128-bit number as printed by to_hex(). Returns nullopt if `text` is not 32 hexadecimal
/// digits.
[[nodiscard]] std::optional<std::pair<std::uint64_t, std::uint64_t>> hex_to_128(
    std::string_view text);

template <class Tag>
[[nodiscard]] std::string to_hex(const Id128<Tag>& id) {
  return to_hex(id.high, id.low);
}

/// Returns the first eight hexadecimal digits of the id, for display.
[[nodiscard]] inline std::string short_name(const NodeId& id) {
  return to_hex(id).substr(0, 8);
}

}  // namespace coterie

template <class Tag, class Rep>
struct std::hash<coterie::Id<Tag, Rep>> {
  std::size_t operator()(const coterie::Id<Tag, Rep>& id) const noexcept {
    return std::hash<Rep>{}(id.value);
  }
};

template <class Tag>
struct std::hash<coterie::Id128<Tag>> {
  std::size_t operator()(const coterie::Id128<Tag>& id) const noexcept {
    return static_cast<std::size_t>(id.high ^ (id.low * 0x9e3779b97f4a7c15ULL));
  }
};
