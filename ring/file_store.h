#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/error.h"
#include "ring/epoch.h"

/// The file store (docs/internals/files.md) lives in two buckets. They are created, deleted and
/// restored only together, because an index is wrong with any other blocks than its own.
namespace coterie {

/// The partition key of the *catalog*: the register that lists the S3 buckets. Each other register
/// of the index bucket is the index of one S3 bucket, and has that bucket's name.
inline constexpr std::string_view catalog_key = "/buckets";
/// The sort keys of the catalog's entries begin with this byte, which the bucket's name follows.
inline constexpr char catalog_entry_mark = 'b';
/// While the catalog has a record that begins with this byte, no garbage is erased.
inline constexpr char catalog_hold_mark = 'h';
/// This record of the catalog is as large as a hold, which takes its place. So a backup can begin
/// when the disks are too full for anything to grow.
inline constexpr std::string_view catalog_spare_key = "room for one hold";

/// The admin port sets the size limit of an S3 bucket with a call of its index. The arguments are
/// this byte, and the limit as a varint.
inline constexpr char file_limit_mark = '\x7e';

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
