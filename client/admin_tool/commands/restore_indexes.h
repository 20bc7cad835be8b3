#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "client/admin_tool/session.h"

/// Decides which indexes a restored bucket has. `ring` is the cluster's document /v1/ring.
namespace coterie::admin_tool {

struct RestoredBucket {
  const nlohmann::ordered_json& backup;  ///< the backup's description
  const nlohmann::ordered_json& saved;   ///< the bucket in that description
  const std::string& name;               ///< its name after the restore
};

/// Returns the indexes of the backup, and then the other ones of the bucket that is replaced.
[[nodiscard]] nlohmann::ordered_json restored_indexes(const RestoredBucket& bucket,
                                                      const nlohmann::ordered_json& ring);
/// Returns a sentence for each index that the restore will add or remove.
[[nodiscard]] std::vector<std::string> index_changes(const RestoredBucket& bucket,
                                                     const nlohmann::ordered_json& ring);

/// Prints a warning for each index that one of these buckets has in the document `before`, and no
/// longer has. An index is lost if it does not fit the restored bucket, or if the backup has
/// another one with its name.
void warn_of_lost_indexes(const Options& options, const std::string& before,
                          const std::vector<std::string>& names);

}  // namespace coterie::admin_tool
