#pragma once

#include <cstdint>
#include <vector>

#include "ring/bucket.h"
#include "tools/backup/directory.h"
#include "tools/backup/pace.h"

namespace coterie::backup {

struct ClusterCopy {
  Items& known;  ///< the items of the previous backup; nodes do not send these again
  Pace pace{0};
  Progress progress = [](double /*share*/) {};
};

struct Copied {
  std::uint64_t generation = 0;   ///< the highest purge generation of all partitions
  std::uint64_t moved_bytes = 0;  ///< the size of all requests and answers
};

/// The data that a backup reads: a snapshot, or the live cluster. The functions that get `known`
/// pass items to the backup's sink, and may advance `known` up to these items.
class CopySource {
 public:
  virtual ~CopySource() = default;

  [[nodiscard]] virtual std::uint32_t partitions() const = 0;
  /// Returns the buckets to scan, sorted by id.
  [[nodiscard]] virtual const std::vector<Bucket>& buckets() const = 0;
  /// Returns an encoded wire::BackupPage.
  [[nodiscard]] virtual Result<Bytes> scan(PartitionId partition, const wire::BackupScan& scan) = 0;
  /// Copies a register whose records a scan has left out.
  [[nodiscard]] virtual Result<void> add_register(BytesView key, Items& known) = 0;
  /// Copies the items that scans leave out, if their keys sort before `end` and their tokens are at
  /// most `last`. An empty `end` means no upper bound.
  [[nodiscard]] virtual Result<void> add_before(BytesView /*end*/, Token /*last*/,
                                                Items& /*known*/) {
    return {};
  }
};

/// Reads the source one page at a time, and passes its items to `sink` in key order. Returns
/// Copied::generation.
[[nodiscard]] Result<std::uint64_t> copy_pages(CopySource& source, ClusterCopy& copy,
                                               const ItemSink& sink);

}  // namespace coterie::backup
