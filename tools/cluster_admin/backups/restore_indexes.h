#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/cluster_admin/session.h"

/// Decides which indexes a restored bucket has.
namespace coterie::admin_tool {

/// Finds the buckets of a /v1/ring document by name, without a search through all of them. The
/// document must outlive this object.
class BucketsByName {
 public:
  explicit BucketsByName(const Json& ring);

  /// Returns null if there is no such bucket.
  [[nodiscard]] const Json* find(const std::string& name) const;
  /// Returns a JSON list, which is empty if there is no such bucket.
  [[nodiscard]] Json indexes_of(const std::string& name) const;

 private:
  std::map<std::string, const Json*> buckets_;
};

struct RestoredBucket {
  const Json& saved;  ///< the bucket in the backup's description
  std::string name;   ///< its name after the restore
  bool is_of_this_cluster = false;
};

/// Returns a JSON list: the indexes of the backup, and then the other ones of the replaced bucket.
[[nodiscard]] Json indexes_after_restore(const RestoredBucket& bucket,
                                         const BucketsByName& cluster);
/// Returns a sentence for each index that the restore adds or removes.
[[nodiscard]] std::vector<std::string> index_changes(const RestoredBucket& bucket,
                                                     const BucketsByName& cluster);

/// Describes an index for the user.
[[nodiscard]] std::string index_words(const Json& index);
/// Returns true if two indexes have the same fields, and either both or neither hash their terms.
[[nodiscard]] bool has_same_entries(const Json& index, const Json& other);

/// Prints a warning for each index that one of these buckets has in the document `before`, and no
/// longer has. An index is lost if it does not fit the restored bucket, or if the backup has
/// another one with its name.
void warn_of_lost_indexes(const Options& options, const std::string& before,
                          const std::vector<std::string>& names);

}  // namespace coterie::admin_tool
