#include "storage/runs/key_filter.h"

#include <bit>
#include <cstring>
#include <vector>

#include "base/codec.h"
#include "base/hash.h"
#include "storage/records/key.h"

namespace coterie::runs {
namespace {

/// A key sets one bit in each word but the last. The last word is the checksum.
using FilterBlock = std::array<std::uint64_t, 8>;
constexpr std::size_t filter_words = 7;
constexpr std::size_t keys_a_block = 32;

std::uint64_t block_of(std::uint64_t hash, std::uint64_t blocks) {
  return (hash >> 32) * blocks >> 32;
}

std::uint64_t bit_in_word(std::uint64_t bits, std::size_t word) {
  return std::uint64_t{1} << (bits >> (6 * word) & 63);
}

std::uint64_t block_checksum(const FilterBlock& block, std::uint64_t file, std::uint64_t index) {
  std::uint64_t sum = scrambled(file << 32 ^ index);
  for (std::size_t word = 0; word < filter_words; ++word) {
    sum = (std::rotl(sum, 29) ^ block[word]) * 0x9e3779b97f4a7c15;
  }
  return sum;
}

}  // namespace

std::uint64_t filter_blocks(std::size_t hashes) {
  return hashes / keys_a_block + 1;
}

Bytes make_filter(std::span<const std::uint64_t> hashes, std::uint64_t file) {
  std::vector<FilterBlock> blocks(filter_blocks(hashes.size()));
  for (const std::uint64_t hash : hashes) {
    FilterBlock& block = blocks[block_of(hash, blocks.size())];
    const std::uint64_t bits = scrambled(hash);
    for (std::size_t word = 0; word < filter_words; ++word) block[word] |= bit_in_word(bits, word);
  }
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    blocks[i].back() = block_checksum(blocks[i], file, i);
  }
  Bytes out(blocks.size() * sizeof(FilterBlock), '\0');
  std::memcpy(out.data(), blocks.data(), out.size());
  return out;
}

bool filter_may_hold(const FilterPlace& filter, std::uint64_t hash) {
  const std::uint64_t index = block_of(hash, filter.blocks);
  std::array<char, sizeof(FilterBlock)> bytes{};
  if (!filter.file.read_filter(index * bytes.size(), bytes)) return true;
  const auto block = std::bit_cast<FilterBlock>(bytes);
  const std::uint64_t bits = scrambled(hash);
  std::uint64_t missing = 0;
  for (std::size_t word = 0; word < filter_words; ++word) {
    missing |= ~block[word] & bit_in_word(bits, word);
  }
  return missing == 0 || block.back() != block_checksum(block, filter.number, index);
}

std::optional<BytesView> partition_key_prefix(Space space, BytesView key) {
  if (space != Space::records || key.size() < key_overhead_bytes) return std::nullopt;
  const std::size_t bytes =
      key_overhead_bytes + ByteReader(key.substr(key_overhead_bytes - 2)).u16_sorted();
  return bytes <= key.size() ? std::optional(key.substr(0, bytes)) : std::nullopt;
}

std::optional<std::uint64_t> shared_prefix_hash(Space space, BytesView from, BytesView to) {
  const auto prefix = partition_key_prefix(space, from);
  if (!prefix || to.empty()) return std::nullopt;
  // The first key above all that have the prefix: cut the trailing 0xff bytes, and add one.
  Bytes above(prefix->substr(0, prefix->find_last_not_of('\xff') + 1));
  if (above.empty()) return std::nullopt;
  above.back() = static_cast<char>(static_cast<unsigned char>(above.back()) + 1);
  return to <= above ? std::optional(hash64(*prefix)) : std::nullopt;
}

}  // namespace coterie::runs
