#include "node/common/cluster_name.h"

#include "node/common/identity.h"

namespace coterie {

Result<void> keep_cluster_name(FileSystem& files, const std::string& name, bool belongs) {
  constexpr const char* path = "cluster";
  const auto kept = read_file(files, path);
  if (!kept) return std::unexpected(kept.error());
  if (*kept == name) return {};
  if (belongs && *kept) {
    return fail(ErrorCode::refused,
                "this node belongs to the cluster \"" + **kept +
                    "\", but its configuration has cluster.name = \"" + name +
                    "\"; restore the old name, because it cannot be changed, or use an empty data "
                    "directory for a node of another cluster");
  }
  return replace_file(files, path, name);
}

}  // namespace coterie
