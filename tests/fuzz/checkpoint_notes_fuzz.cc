// Decodes what checkpoints note about partitions: their sizes, and their slices.

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "node/shard/copies/bucket_slices.h"
#include "node/shard/copies/purge_schedule.h"
#include "ring/birth.h"
#include "storage/engine/stored_sizes.h"
#include "storage/fakes/memory_store.h"

namespace coterie {
namespace {

constexpr std::uint32_t partitions = 16;
constexpr PartitionId partition{3};

std::shared_ptr<const Epoch> small_epoch() {
  BirthInput input{.cluster = {.high = 1, .low = 2}, .hash_seed = 3, .partitions = partitions};
  input.replicas = 1;
  input.members.push_back({.id = {.high = 1, .low = 1}, .address = "127.0.0.1:7400"});
  return std::make_shared<const Epoch>(first_epoch(std::move(input)).value());
}

void try_sizes(BytesView input) {
  (void)decode_sizes(input);
  // The fuzzer cannot guess a checksum.
  Bytes stored("\1");
  ByteWriter(stored).u64(hash64(input));
  const auto sizes = decode_sizes(stored.append(input));
  check(decode_sizes(encode_sizes(sizes)) == sizes, "the sizes survive their encoding");
}

/// Decodes the slices of a partition, checks their key ranges, and encodes them again.
Bytes try_slices(BytesView input) {
  static const auto epoch = small_epoch();
  const MemoryStore store(partitions);
  BucketSlices buckets;
  PurgeSchedule schedule(store);
  buckets.begin(partitions, false);
  schedule.begin(epoch, false);
  ByteReader reader(input);
  buckets.read(partition, reader);
  schedule.read(partition, reader);
  const KeyRange range = range_of(partition, partitions);
  const auto check_part = [&range](const KeyRange& part) {
    check(range.from <= part.from && part.from < part.to && part.to <= range.to,
          "a slice lies in its partition");
  };
  for (const auto& part : buckets.stretches(partition, range, [](BucketId) { return true; })) {
    check_part(part.keys);
  }
  for (const KeyRange& part : schedule.due(partition, {}, WallTime::max()).ranges) check_part(part);
  Bytes out;
  ByteWriter writer(out);
  buckets.write(partition, writer);
  schedule.write(partition, writer);
  return out;
}

}  // namespace
}  // namespace coterie

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  try_sizes(input);
  const Bytes slices = try_slices(input);
  check(try_slices(slices) == slices, "the slices survive their encoding");
  return 0;
}
