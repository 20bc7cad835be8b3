#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "storage/runs/sorted_files.h"
#include "storage/store.h"

/// The Bloom filter of a file. It has blocks of 64 bytes, and all bits of a key lie in one block.
/// So a question costs one cache miss. With two bytes for each key, the filter wrongly answers
/// "maybe" for about one key in 400.
namespace coterie::runs {

/// Spreads the bits of a number (the finalizer of SplitMix64).
[[nodiscard]] inline std::uint64_t scrambled(std::uint64_t bits) {
  bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
  return bits ^ bits >> 31;
}

/// Returns the number of blocks in a filter. `older_keys` counts the keys that older runs have in
/// the file's range. A salvage erases each older key for which the filter answers "maybe". So a
/// file above many older keys gets a larger filter, which is wrong less often.
[[nodiscard]] std::uint64_t filter_blocks(std::uint64_t entries, std::size_t hashes,
                                          std::uint64_t older_keys);
/// `file` is the number of the file. It seeds the checksum of each block.
[[nodiscard]] Bytes make_filter(std::span<const std::uint64_t> hashes, std::uint64_t file,
                                std::uint64_t size_blocks);

/// A key sets one bit in each word but the last. The last word is the checksum.
struct alignas(64) FilterBlock {
  std::array<std::uint64_t, 8> words{};
};

/// The bytes that the filters of one table, or its indexes, may still take in memory.
using MemoryShare = std::shared_ptr<std::atomic<std::uint64_t>>;

/// The filter of an open file. It is copied into memory if there is room. Otherwise each question
/// reads the file, and may wait for the disk.
class KeyFilter {
 public:
  struct Place {
    const SortedFile* file = nullptr;  ///< must outlive the filter
    std::uint64_t number = 0;
    std::uint64_t blocks = 0;
  };
  /// `memory` may be null. Only one thread at a time may make the filters of a table.
  KeyFilter(const Place& place, MemoryShare memory);
  ~KeyFilter();
  KeyFilter(const KeyFilter&) = delete;
  KeyFilter& operator=(const KeyFilter&) = delete;

  [[nodiscard]] bool is_in_memory() const { return !copy_.empty(); }
  /// Starts to load the block for this hash into the CPU's cache.
  void prefetch(std::uint64_t hash) const;
  /// Returns false only if the file has no key with this hash. A damaged block answers true.
  [[nodiscard]] bool may_hold(std::uint64_t hash) const;

 private:
  const Place place_;
  const MemoryShare memory_;
  std::vector<FilterBlock> copy_;
};

/// Returns the part of a record's key that comes before the sort key. Filters also hold these
/// prefixes, so that a scan of one partition key skips most files.
[[nodiscard]] std::optional<BytesView> partition_key_prefix(Space space, BytesView key);
/// Returns the hash of that prefix, if all keys in [from, to) share one.
[[nodiscard]] std::optional<std::uint64_t> shared_prefix_hash(Space space, BytesView from,
                                                              BytesView to);

}  // namespace coterie::runs
