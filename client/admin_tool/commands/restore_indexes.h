#pragma once

#include <string>
#include <vector>

#include "client/admin_tool/session.h"

/// Decides which indexes a restored bucket has.
namespace coterie::admin_tool {

struct RestoredBucket {
  std::string saved;  ///< the bucket in the backup's description, as JSON
  std::string name;   ///< its name after the restore
  bool is_of_this_cluster = false;
};

struct RestoredIndexes {
  /// A JSON list: the indexes of the backup, and then the other ones of the replaced bucket. The
  /// text is empty if there are none.
  std::string definitions;
  std::vector<std::string> changes;  ///< a sentence for each index that is added or removed
  std::vector<std::string> shown;    ///< describes each index with --plain-terms
};

/// `ring` is the cluster's document /v1/ring.
[[nodiscard]] RestoredIndexes restored_indexes(const RestoredBucket& bucket,
                                               const std::string& ring);

/// Prints a warning for each index that one of these buckets has in the document `before`, and no
/// longer has. An index is lost if it does not fit the restored bucket, or if the backup has
/// another one with its name.
void warn_of_lost_indexes(const Options& options, const std::string& before,
                          const std::vector<std::string>& names);

}  // namespace coterie::admin_tool
