#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/backup/pace.h"
#include "tools/cluster_admin/backups/restore_checks.h"

namespace coterie::admin_tool {

struct RestoreOptions {
  std::string directory;
  std::string key_file;
  int number = 0;
  std::vector<std::string> buckets;
  std::string s3_bucket;
  std::string new_name;  ///< empty if the buckets keep their names
  bool replaces = false;
  bool skips_accounts = false;
  bool skips_buckets = false;
  bool adds_keys = false;
  bool is_dry_run = false;
  RestoreConsent consent;
  int rate = 32;
};

/// A backup, and how the user wants it restored.
struct RestoreJob {
  const Options& options;
  const RestoreOptions& own;
  const backup::Chain& chain;
  backup::Pace pace;
};

/// Restores buckets and accounts. The revisions in the restored buckets begin at `revision_base`.
/// Both functions print the result, and return the exit code.
int restore_buckets(const RestoreJob& job, std::uint64_t revision_base);
int restore_s3_bucket(const RestoreJob& job);

}  // namespace coterie::admin_tool
