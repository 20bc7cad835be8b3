#include "node/shard/copies/copy_doubt.h"

#include <algorithm>
#include <span>

#include "base/codec.h"

namespace coterie {
namespace {

constexpr std::uint8_t doubt_format = 1;

Bytes doubt_key(PartitionId partition) {
  Bytes key = "d";
  ByteWriter(key).u32_sorted(partition.value);
  return key;
}

Bytes doubt_value(std::uint64_t power_loss) {
  Bytes value;
  ByteWriter writer(value);
  writer.u8(doubt_format);
  writer.u64(power_loss);
  return value;
}

}  // namespace

bool CopyDoubt::exists(const Epoch& epoch) const {
  const auto is_interval = [](const Bucket& bucket) {
    return bucket.durability == Durability::interval;
  };
  return power_loss_ != 0 && (epoch.replicas() > 1 || epoch.is_resizing()) &&
         std::ranges::any_of(epoch.buckets(), is_interval);
}

bool CopyDoubt::has_ended(PartitionId partition) const {
  const auto ended = store_.get(Space::meta, doubt_key(partition));
  return ended && *ended && **ended == doubt_value(power_loss_);
}

Result<void> CopyDoubt::end(replica::PartitionCopy& copy) {
  if (power_loss_ == 0) return {};
  // Record that the copy is complete again. The write need not be synced: only another power loss
  // can undo it, and then the copy must be compared with the others again anyway.
  Write write{
      .space = Space::meta, .key = doubt_key(copy.partition()), .value = doubt_value(power_loss_)};
  const auto noted = store_.append(std::span(&write, 1));
  if (!noted) return std::unexpected(noted.error());
  copy.set_doubt(false);
  return {};
}

}  // namespace coterie
