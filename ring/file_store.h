#pragma once

#include <optional>
#include <span>
#include <string>

#include "base/error.h"
#include "ring/epoch.h"

/// The file store (docs/internals/files.md) lives in two buckets. They are created, deleted and
/// restored only together, because an index is wrong with any other blocks than its own.
namespace coterie {

struct FileStore {
  BucketId index;
  BucketId blocks;
};
/// Returns nullopt if the epoch lacks one of the two buckets.
[[nodiscard]] std::optional<FileStore> file_store_in(const Epoch& epoch);

/// Refuses a list of buckets to restore that has only one of the two.
[[nodiscard]] Result<void> check_files_stay_together(std::span<const std::string> names);
/// Adds both buckets to a draft of the next epoch. Errors: as for create_bucket().
[[nodiscard]] Result<void> create_file_store(EpochContents& next);

}  // namespace coterie
