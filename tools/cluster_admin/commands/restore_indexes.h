#pragma once

#include <string>
#include <vector>

#include "tools/cluster_admin/session.h"

/// Decides which indexes a restored bucket has.
namespace coterie::admin_tool {

struct RestoredBucket {
  std::string saved;  ///< the bucket in the backup's description, as JSON
  std::string name;   ///< its name after the restore
  bool is_of_this_cluster = false;
};

struct RestoredIndex {
  std::string name;
  std::string entries;  ///< equal for two indexes with this name if they have the same entries
  std::string words;    ///< describes the index for the user
  bool has_plain_terms = false;
};

struct RestoredIndexes {
  /// A JSON list: the indexes of the backup, and then the other ones of the replaced bucket. The
  /// text is empty if there are none.
  std::string definitions;
  std::vector<std::string> changes;  ///< a sentence for each index that is added or removed
  std::vector<RestoredIndex> all;
};

/// `ring` is the cluster's document /v1/ring.
[[nodiscard]] RestoredIndexes restored_indexes(const RestoredBucket& bucket,
                                               const std::string& ring);

[[nodiscard]] bool has_index(const std::string& ring, const std::string& bucket,
                             const std::string& name);

/// Prints a warning for each index that one of these buckets has in the document `before`, and no
/// longer has. An index is lost if it does not fit the restored bucket, or if the backup has
/// another one with its name.
void warn_of_lost_indexes(const Options& options, const std::string& before,
                          const std::vector<std::string>& names);

}  // namespace coterie::admin_tool
