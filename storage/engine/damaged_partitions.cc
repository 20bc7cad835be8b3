#include "storage/engine/damaged_partitions.h"

#include <utility>

#include "base/codec.h"

namespace coterie {

namespace {

constexpr BytesView damage_prefix = "store/damaged/";
// The exclusive upper bound of the keys that start with "store/damaged/". In ASCII, '0' follows
// '/'.
constexpr BytesView damage_end = "store/damaged0";

/// Returns the prefix of all meta keys that record damage to this partition.
Bytes damage_key(PartitionId partition) {
  Bytes key(damage_prefix);
  ByteWriter(key).u32_sorted(partition.value);
  return key;
}

}  // namespace

Bytes DamagedPartitions::key(PartitionId partition, std::uint64_t run) {
  auto key = damage_key(partition);
  ByteWriter(key).u64_sorted(run);
  return key;
}

Result<void> DamagedPartitions::load(const ShardData& data) {
  return data.scan(Space::meta, damage_prefix, damage_end, [this](BytesView key, BytesView) {
    ByteReader reader(key.substr(damage_prefix.size()));
    damaged_.insert(PartitionId{reader.u32_sorted()});
    return true;
  });
}

Result<std::vector<Write>> DamagedPartitions::clear(const ShardData& data, PartitionId partition) {
  std::vector<Write> erasures;
  const auto from = damage_key(partition);
  const auto to = damage_key(PartitionId{partition.value + 1});
  auto scanned = data.scan(Space::meta, from, to, [&](BytesView key, BytesView) {
    erasures.push_back({.space = Space::meta, .key = Bytes(key)});
    return true;
  });
  if (!scanned) return std::unexpected(std::move(scanned).error());
  damaged_.erase(partition);
  return erasures;
}

}  // namespace coterie
