#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace coterie {

/// An integer id. Each kind of id is a type of its own, so that they cannot be confused.
template <class Tag, class Rep>
struct Id {
  Rep value{};

  constexpr auto operator<=>(const Id&) const = default;
};

/// An id of 128 random bits. Each kind is a type of its own. People see it as 32 hexadecimal
/// digits.
template <class Tag>
struct Id128 {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  constexpr auto operator<=>(const Id128&) const = default;
  [[nodiscard]] constexpr bool is_zero() const { return high == 0 && low == 0; }
};

/// Names a node. Made at the node's first start, kept in its data directory, and never reused.
using NodeId = Id128<struct NodeTag>;
/// Names a cluster, so that two clusters never mix. The first epoch sets it for good.
using ClusterId = Id128<struct ClusterIdTag>;
/// Names one client request. The id stays the same on all nodes that the request reaches and in
/// each new try, so that nodes recognise a retry.
using RequestId = Id128<struct RequestTag>;
/// Names one run of a node's process. It is a random number, drawn at each start.
using RunId = Id<struct RunTag, std::uint64_t>;
/// The name under which one copy of a partition, in one run of the process, creates dots
/// (docs/architecture.md, Versions).
using ActorId = Id<struct ActorTag, std::uint64_t>;
/// The number of a partition, from 0 to Q-1.
using PartitionId = Id<struct PartitionTag, std::uint32_t>;
/// The number of a bucket. The epoch that creates the bucket assigns it, and it is never reused.
using BucketId = Id<struct BucketTag, std::uint32_t>;
/// The number of a shard in its node, from 0 to S-1.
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

/// Returns 32 hexadecimal digits.
[[nodiscard]] std::string to_hex(std::uint64_t high, std::uint64_t low);
/// Returns 16 hexadecimal digits.
[[nodiscard]] std::string to_hex(std::uint64_t value);
/// Parses the output of to_hex() for 128 bits. Returns nullopt if `text` is not 32 hexadecimal
/// digits.
[[nodiscard]] std::optional<std::pair<std::uint64_t, std::uint64_t>> hex_to_128(
    std::string_view text);

template <class Tag>
[[nodiscard]] std::string to_hex(const Id128<Tag>& id) {
  return to_hex(id.high, id.low);
}

/// Returns the first eight digits of the id, for output that people read.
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
