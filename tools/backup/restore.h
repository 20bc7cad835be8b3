#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/client.h"
#include "tools/backup/directory.h"
#include "tools/backup/pace.h"

namespace coterie::backup {

struct Restore {
  client::Client& client;
  /// Maps a bucket id in the backup to the name of the staging bucket that receives its items.
  /// Buckets that are not in this map are not restored.
  std::map<BucketId, std::string> staging;
  Pace pace;
  Progress progress;
};

/// Writes the items of a backup into staging buckets. Returns the number of records.
[[nodiscard]] Result<std::uint64_t> restore_items(const Chain& chain, Restore restore);

/// Returns true if the bucket has at least one record.
[[nodiscard]] Result<bool> holds_data(client::Client& client, const std::string& bucket);

}  // namespace coterie::backup
