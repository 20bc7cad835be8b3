#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "client/client.h"
#include "ring/file_store.h"
#include "tools/backup/directory.h"
#include "tools/backup/pace.h"
#include "tools/backup/s3_comparison.h"

namespace coterie::backup {

/// Returns the names of the S3 buckets in a backup. The search stops when it has found `wanted`.
[[nodiscard]] Result<std::set<std::string>> find_s3_buckets(const Chain& chain, FileStore ids,
                                                            const std::string& wanted);

/// The names of the S3 bucket to restore. Empty names mean all S3 buckets.
struct S3Names {
  std::string source;  ///< its name in the backup
  std::string target;  ///< its name in the cluster
};

/// Long work calls this often, so that the nodes do not take a running restore for a silent one.
using KeepAlive = std::function<Result<void>()>;

/// Gives the comparison the cluster's S3 bucket `only`, or all of them if that is empty.
[[nodiscard]] Result<void> read_present_files(client::Client& client, const std::string& only,
                                              S3Comparison& comparison,
                                              const KeepAlive& keep_alive = {});
/// Like read_present_files(), but reads the S3 buckets of a backup. The comparison gets them under
/// their names in the cluster.
[[nodiscard]] Result<void> read_backup_files(const Chain& chain, FileStore ids, const S3Names& only,
                                             S3Comparison& comparison,
                                             const KeepAlive& keep_alive = {});

struct S3Restore {
  client::Client& client;
  FileStore ids;  ///< as they are in the backup
  S3Names bucket;
  bool replaces = false;
  std::uint64_t run = 0;
  Pace pace;
  Progress progress;
  /// Runs before the first step, and again before the first object changes. An error ends the
  /// restore.
  std::function<Result<void>(const KeepAlive&)> check;
};

struct S3Restored {
  std::uint64_t objects = 0;
  std::uint64_t records = 0;  ///< blocks, and records of the index
};

/// Restores one S3 bucket into the cluster's file store. An error says whether objects have
/// changed.
[[nodiscard]] Result<S3Restored> restore_s3_bucket(const Chain& chain, S3Restore restore);

}  // namespace coterie::backup
