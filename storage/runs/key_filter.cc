#include "storage/runs/key_filter.h"

#include <bit>
#include <cstring>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "storage/records/key.h"

namespace coterie::runs {
namespace {

constexpr std::size_t filter_words = 7;

std::uint64_t block_of(std::uint64_t hash, std::uint64_t blocks) {
  return (hash >> 32) * blocks >> 32;
}

std::uint64_t bit_in_word(std::uint64_t bits, std::size_t word) {
  return bits >> (6 * word) & 63;
}

std::uint64_t block_checksum(const FilterBlock& block, std::uint64_t file, std::uint64_t index) {
  std::uint64_t sum = scrambled(file << 32 ^ index);
  for (std::size_t word = 0; word < filter_words; ++word) {
    sum = (std::rotl(sum, 29) ^ block.words[word]) * 0x9e3779b97f4a7c15;
  }
  return sum;
}

bool read_blocks(const SortedFile& file, std::uint64_t first, std::span<FilterBlock> out) {
  return file.read_filter(first * sizeof(FilterBlock),
                          {reinterpret_cast<char*>(out.data()), out.size_bytes()});
}

bool has_bits(const FilterBlock& block, std::uint64_t hash) {
  const std::uint64_t bits = scrambled(hash);
  std::uint64_t all = 1;
#pragma GCC unroll 7
  for (std::size_t word = 0; word < filter_words; ++word) {
    all &= block.words[word] >> bit_in_word(bits, word);
  }
  return all != 0;
}

}  // namespace

std::uint64_t filter_blocks(std::uint64_t entries, std::size_t hashes, std::uint64_t older_keys) {
  std::size_t keys_a_block = 32;
  // With a quarter fewer keys in a block, wrong answers are at least four times rarer.
  for (; entries < older_keys && keys_a_block > 1; entries *= 4)
    keys_a_block = keys_a_block * 3 / 4;
  return hashes / keys_a_block + 1;
}

Bytes make_filter(std::span<const std::uint64_t> hashes, std::uint64_t file,
                  std::uint64_t size_blocks) {
  std::vector<FilterBlock> blocks(size_blocks);
  for (const std::uint64_t hash : hashes) {
    FilterBlock& block = blocks[block_of(hash, blocks.size())];
    const std::uint64_t bits = scrambled(hash);
#pragma GCC unroll 7
    for (std::size_t word = 0; word < filter_words; ++word) {
      block.words[word] |= std::uint64_t{1} << bit_in_word(bits, word);
    }
  }
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    blocks[i].words.back() = block_checksum(blocks[i], file, i);
  }
  Bytes out(blocks.size() * sizeof(FilterBlock), '\0');
  std::memcpy(out.data(), blocks.data(), out.size());
  return out;
}

KeyFilter::KeyFilter(const Place& place, MemoryShare memory)
    : place_(place), memory_(std::move(memory)) {
  if (memory_ == nullptr || place.blocks > *memory_ / sizeof(FilterBlock)) return;
  std::vector<FilterBlock> blocks(place.blocks);
  if (!read_blocks(*place.file, 0, blocks)) return;
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    const bool is_damaged = blocks[i].words.back() != block_checksum(blocks[i], place.number, i);
    if (is_damaged) blocks[i].words.fill(UINT64_MAX);
  }
  copy_ = std::move(blocks);
  *memory_ -= copy_.size() * sizeof(FilterBlock);
}

KeyFilter::~KeyFilter() {
  if (is_in_memory()) *memory_ += copy_.size() * sizeof(FilterBlock);
}

void KeyFilter::prefetch(std::uint64_t hash) const {
  if (is_in_memory()) __builtin_prefetch(&copy_[block_of(hash, place_.blocks)]);
}

bool KeyFilter::may_hold(std::uint64_t hash) const {
  const std::uint64_t index = block_of(hash, place_.blocks);
  if (is_in_memory()) return has_bits(copy_[index], hash);
  FilterBlock block;
  return !read_blocks(*place_.file, index, {&block, 1}) || has_bits(block, hash) ||
         block.words.back() != block_checksum(block, place_.number, index);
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
