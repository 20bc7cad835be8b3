#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "storage/runs/sorted_files.h"
#include "storage/store.h"

/// The Bloom filter of a file. It has blocks of 64 bytes, and all bits of a key lie in one block.
/// So a question costs one cache miss. The filter takes two bytes for each key, and wrongly answers
/// "maybe" for about one key in 400.
namespace coterie::runs {

/// Spreads the bits of a number (the finalizer of SplitMix64).
[[nodiscard]] inline std::uint64_t scrambled(std::uint64_t bits) {
  bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
  return bits ^ bits >> 31;
}

[[nodiscard]] std::uint64_t filter_blocks(std::size_t hashes);
/// `file` is the number of the file. It seeds the checksum of each block.
[[nodiscard]] Bytes make_filter(std::span<const std::uint64_t> hashes, std::uint64_t file);

struct FilterPlace {
  const SortedFile& file;
  std::uint64_t number = 0;
  std::uint64_t blocks = 0;
};
/// Returns false only if the file has no key with this hash. A damaged block answers true.
[[nodiscard]] bool filter_may_hold(const FilterPlace& filter, std::uint64_t hash);

/// Returns the part of a record's key that comes before the sort key. Filters also hold these
/// prefixes, so that a scan of one partition key skips most files.
[[nodiscard]] std::optional<BytesView> partition_key_prefix(Space space, BytesView key);
/// Returns the hash of that prefix, if all keys in [from, to) share one.
[[nodiscard]] std::optional<std::uint64_t> shared_prefix_hash(Space space, BytesView from,
                                                              BytesView to);

}  // namespace coterie::runs
