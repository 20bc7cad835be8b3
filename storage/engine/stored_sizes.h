#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace coterie {

/// The size of a partition, as a checkpoint stores it (docs/reference/storage-formats.md).
struct StoredSize {
  std::uint64_t partition = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;    ///< of these records' entries in the table
  std::uint64_t changes = 0;  ///< the records that were replaced or erased since the last sample

  bool operator==(const StoredSize&) const = default;
};

[[nodiscard]] Bytes encode_sizes(std::span<const StoredSize> sizes);
/// Returns no sizes if the value is damaged, or has an unknown format.
[[nodiscard]] std::vector<StoredSize> decode_sizes(BytesView stored);

}  // namespace coterie
