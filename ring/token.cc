#include "ring/token.h"

#include <array>
#include <bit>
#include <cstring>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"

namespace coterie {
namespace {

constexpr std::size_t bucket_bytes = 4;
constexpr unsigned slot_bits = 14;
constexpr unsigned slots = 1U << slot_bits;

/// The CRC-16/XMODEM of each single byte.
constexpr auto crc_of_byte = [] {
  std::array<std::uint16_t, 256> out{};
  for (unsigned byte = 0; byte < out.size(); ++byte) {
    unsigned crc = byte << 8U;
    for (int bit = 0; bit < 8; ++bit) crc = crc << 1U ^ ((crc & 0x8000U) != 0 ? 0x1021U : 0U);
    out[byte] = static_cast<std::uint16_t>(crc);
  }
  return out;
}();

int token_shift(std::uint32_t partitions) {
  check(std::has_single_bit(partitions) && partitions >= limits::partitions_least &&
            partitions <= limits::partitions_most,
        "the number of partitions is a power of two within limits");
  return 64 - std::countr_zero(partitions);
}

}  // namespace

Token token_of(BucketId bucket, BytesView partition_key, std::uint64_t cluster_seed) {
  std::array<char, bucket_bytes + limits::key_bytes> input;
  check(partition_key.size() <= limits::key_bytes, "a key is checked before it gets a token");
  for (std::size_t i = 0; i < bucket_bytes; ++i) {
    input[i] = static_cast<char>(bucket.value >> (8 * i));
  }
  if (!partition_key.empty()) {
    std::memcpy(input.data() + bucket_bytes, partition_key.data(), partition_key.size());
  }
  return Token{hash64(BytesView(input.data(), bucket_bytes + partition_key.size()), cluster_seed)};
}

std::uint16_t slot_of(BytesView partition_key) {
  const auto open = partition_key.find('{');
  const auto close = open == BytesView::npos ? open : partition_key.find('}', open + 1);
  if (close != BytesView::npos && close > open + 1) {
    partition_key = partition_key.substr(open + 1, close - open - 1);
  }
  unsigned crc = 0;
  for (const char each : partition_key) {
    crc = crc << 8U ^ crc_of_byte[(crc >> 8U ^ static_cast<unsigned char>(each)) & 0xffU];
  }
  return static_cast<std::uint16_t>(crc % slots);
}

Token slotted_token_of(BucketId bucket, BytesView partition_key, std::uint64_t cluster_seed) {
  const std::uint64_t hash = token_of(bucket, partition_key, cluster_seed).value;
  return Token{std::uint64_t{slot_of(partition_key)} << (64 - slot_bits) | hash >> slot_bits};
}

PartitionId partition_of(Token token, std::uint32_t partitions) {
  return PartitionId{static_cast<std::uint32_t>(token.value >> token_shift(partitions))};
}

TokenRange bounds_of(PartitionId partition, std::uint32_t partitions) {
  const int shift = token_shift(partitions);
  check(partition.value < partitions, "a partition is below the number of partitions");
  const std::uint64_t first = std::uint64_t{partition.value} << shift;
  return {.first = Token{first}, .last = Token{first | ((std::uint64_t{1} << shift) - 1)}};
}

}  // namespace coterie
