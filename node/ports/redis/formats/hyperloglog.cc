#include "node/ports/redis/formats/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <utility>

#include "base/codec.h"

// A stored counter has a header of 16 bytes: "HYLL", its form, three zeros, and a cached count. In
// the dense form, six bits for each slot follow. In the sparse form, runs of equal slots follow:
//   00nnnnnn           n + 1 empty slots
//   01nnnnnn nnnnnnnn  n + 1 empty slots
//   1rrrrrnn           n + 1 slots of the rank r + 1
namespace coterie::redis {
namespace {

constexpr std::size_t counter_header_bytes = 16;
constexpr std::size_t sparse_bytes_most = 3000;  // the default of Redis
constexpr unsigned sparse_rank_most = 32;

/// MurmurHash64A by Austin Appleby, with the seed that Redis uses.
std::uint64_t element_hash(BytesView element) {
  constexpr std::uint64_t factor = 0xc6a4a7935bd1e995;
  const auto folded = [](std::uint64_t bits) { return bits ^ bits >> 47; };
  std::uint64_t hash = 0xadc83b19 ^ element.size() * factor;
  ByteReader reader(element);
  while (reader.left() >= 8) hash = (hash ^ folded(reader.u64() * factor) * factor) * factor;
  if (reader.left() != 0) {
    for (int shift = 0; reader.left() != 0; shift += 8) hash ^= std::uint64_t{reader.u8()} << shift;
    hash *= factor;
  }
  return folded(folded(hash) * factor);
}

// The two corrections of Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog
// sketches" (2017), for the shares of empty slots and of slots that are not full.
double ertl_sigma(double share) {
  if (share == 1) return std::numeric_limits<double>::infinity();
  double sum = share;
  double weight = 1;
  for (double before = -1; sum != before; weight += weight) {
    share *= share;
    before = std::exchange(sum, sum + share * weight);
  }
  return sum;
}

double ertl_tau(double share) {
  if (share == 0 || share == 1) return 0;
  double sum = 1 - share;
  double weight = 1;
  for (double before = -1; sum != before;) {
    share = std::sqrt(share);
    weight /= 2;
    before = std::exchange(sum, sum - (1 - share) * (1 - share) * weight);
  }
  return sum / 3;
}

}  // namespace

std::expected<void, BytesView> HyperLogLog::merge(BytesView stored) {
  const BytesView body = stored.substr(std::min(counter_header_bytes, stored.size()));
  const bool has_header = stored.size() >= counter_header_bytes && stored.starts_with("HYLL");
  if (has_header && stored[4] == 1) {
    if (merge_sparse(body)) return {};
    return std::unexpected("INVALIDOBJ Corrupted HLL object detected");
  }
  if (!has_header || stored[4] != 0 || body.size() != slots * 6 / 8) {
    return std::unexpected("WRONGTYPE Key is not a valid HyperLogLog string value.");
  }
  is_dense_ = true;
  ByteReader reader(body);
  for (std::size_t slot = 0; slot < slots;) {
    std::uint32_t bits = reader.u16();
    bits |= std::uint32_t{reader.u8()} << 16;
    for (int i = 0; i < 4; ++i, ++slot, bits >>= 6) {
      ranks_[slot] = std::max(ranks_[slot], static_cast<std::uint8_t>(bits & 63));
    }
  }
  return {};
}

bool HyperLogLog::merge_sparse(BytesView runs) {
  std::size_t slot = 0;
  ByteReader reader(runs);
  while (reader.ok() && reader.left() != 0) {
    const unsigned code = reader.u8();
    if (code < 0x80) {
      slot += 1 + (code < 0x40 ? code : (code & 63) << 8 | reader.u8());
      continue;
    }
    const std::size_t end = slot + 1 + (code & 3);
    if (end > slots) return false;
    const auto rank = static_cast<std::uint8_t>(1 + (code >> 2 & 31));
    for (; slot < end; ++slot) ranks_[slot] = std::max(ranks_[slot], rank);
  }
  return reader.ok() && slot == slots;
}

bool HyperLogLog::add(BytesView element) {
  const std::uint64_t hash = element_hash(element);
  const auto rank = static_cast<std::uint8_t>(
      1 + std::countr_zero(hash >> index_bits | std::uint64_t{1} << (64 - index_bits)));
  std::uint8_t& held = ranks_[hash % slots];
  return std::exchange(held, std::max(held, rank)) < rank;
}

std::uint64_t HyperLogLog::count() const {
  constexpr std::size_t rank_most = 64 - index_bits + 1;
  constexpr auto all = static_cast<double>(slots);
  std::array<unsigned, 64> with_rank{};
  for (const std::uint8_t rank : ranks_) ++with_rank[rank];
  double sum = all * ertl_tau((all - with_rank[rank_most]) / all);
  for (std::size_t rank = rank_most - 1; rank > 0; --rank) sum = (sum + with_rank[rank]) / 2;
  sum += all * ertl_sigma(with_rank[0] / all);
  // Only a counter that somebody has made by hand can be so full that the sum is 0.
  const double estimate = sum == 0 ? 0x1p62 : 0.5 / std::log(2.0) * all * all / sum;
  return static_cast<std::uint64_t>(std::round(std::min(estimate, 0x1p62)));
}

/// Returns empty bytes if the counter needs the dense form.
Bytes HyperLogLog::encode_sparse() const {
  Bytes out;
  ByteWriter writer(out);
  for (std::size_t slot = 0; slot < slots;) {
    const unsigned rank = ranks_[slot];
    if (rank > sparse_rank_most) return {};
    std::size_t more = 0;
    while (slot + more + 1 < slots && ranks_[slot + more + 1] == rank && (rank == 0 || more < 3)) {
      ++more;
    }
    if (rank == 0 && more >= 64) {
      writer.u16_sorted(static_cast<std::uint16_t>(0x4000 | more));
    } else {
      writer.u8(static_cast<std::uint8_t>(rank == 0 ? more : 0x80 | (rank - 1) << 2 | more));
    }
    slot += more + 1;
  }
  return counter_header_bytes + out.size() > sparse_bytes_most ? Bytes() : out;
}

Bytes HyperLogLog::encode() const {
  const Bytes runs = is_dense_ ? Bytes() : encode_sparse();
  Bytes out = "HYLL";
  ByteWriter writer(out);
  writer.u32(runs.empty() ? 0 : 1);
  writer.u64(std::uint64_t{1} << 63);  // says that no count is cached
  if (!runs.empty()) return out + runs;
  for (std::size_t slot = 0; slot < slots;) {
    std::uint32_t bits = 0;
    for (int i = 0; i < 4; ++i) bits |= std::uint32_t{ranks_[slot++]} << 6 * i;
    writer.u16(static_cast<std::uint16_t>(bits));
    writer.u8(static_cast<std::uint8_t>(bits >> 16));
  }
  return out;
}

}  // namespace coterie::redis
