#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "client/backup/directory.h"
#include "client/backup/pace.h"
#include "client/client.h"
#include "ring/file_store.h"

namespace coterie::backup {

/// Returns the names of the S3 buckets in a backup. The search stops when it has found `wanted`.
[[nodiscard]] Result<std::set<std::string>> find_s3_buckets(const Chain& chain, FileStore ids,
                                                            const std::string& wanted);

struct S3Restore {
  client::Client& client;
  FileStore ids;  ///< as they are in the backup
  std::string bucket;
  bool replaces = false;
  Pace pace;
  Progress progress;
};

struct S3Restored {
  std::uint64_t objects = 0;
  std::uint64_t records = 0;  ///< blocks, and records of the index
};

/// Restores one S3 bucket into the cluster's file store. An error says whether objects have
/// changed.
[[nodiscard]] Result<S3Restored> restore_s3_bucket(const Chain& chain, S3Restore restore);

}  // namespace coterie::backup
