#include "node/process/recover_as.h"

#include <algorithm>
#include <string_view>

#include "node/common/identity.h"
#include "node/control/epochs/founding.h"
#include "node/control/recovery/recovery.h"

namespace coterie {
namespace {

/// A node's files, in deletion order. The identity file goes first, so that the files left by an
/// interrupted deletion are not mistaken for a valid node. The file that flags the directory as
/// restored to an older state goes last, so that the flag outlives all the stale data.
constexpr std::string_view node_files[] = {"identity", "accounts",   "birth", "cluster",
                                           "epochs",   mistake_path, "marks", "names",
                                           "recovery", "staged",     "vote",  restored_path};
/// Files that even a node that has never joined a cluster may have. They do not count as data.
constexpr std::string_view of_strangers[] = {"birth", "cluster", "identity", "names", "recovery"};

bool holds_data(FileSystem& files, const std::vector<std::string>& names) {
  return std::ranges::any_of(node_data(names), [&files](const std::string& name) {
    if (std::ranges::find(of_strangers, name) != std::end(of_strangers)) return false;
    // Every node creates the directory "epochs" when it starts. It stays empty if the node never
    // belonged to a cluster.
    const auto epochs = name == "epochs" ? files.list(name) : std::vector{name};
    return !epochs || !epochs->empty();
  });
}

}  // namespace

std::vector<std::string> node_data(const std::vector<std::string>& names) {
  std::vector<std::string> out;
  for (const std::string& name : names) {
    const bool is_file = std::ranges::find(node_files, name) != std::end(node_files);
    if (is_file || name.starts_with("shard-")) out.push_back(name);
  }
  // Sort the names into deletion order: the order of node_files, with the shard directories right
  // after the identity file.
  std::ranges::stable_sort(out, {}, [](const std::string& name) {
    const auto place = std::ranges::find(node_files, name) - std::begin(node_files);
    return place == std::ssize(node_files) ? 1 : 2 * place;
  });
  return out;
}

Result<bool> begin_anew(FileSystem& files, const RecoverAs& as) {
  const auto names = files.list("");
  if (!names) return std::unexpected(names.error());
  const auto known = load_identity(files);
  if (!known) return std::unexpected(known.error());
  const auto begun = load_recovery(files);
  if (!begun) return std::unexpected(begun.error());
  const bool is_old_copy = std::ranges::find(*names, restored_path) != names->end();
  if (*begun && *known && (*known)->node == as.node && !is_old_copy) return false;
  if (holds_data(files, *names)) {
    return fail(ErrorCode::refused, "--recover-as " + to_hex(as.node) +
                                        ": the data directory contains data; move the data away, "
                                        "or add --discard-data to delete all of it");
  }
  // Store the recovery file first. A directory with an identity but no recovery file would look
  // like that of a new node.
  if (auto kept = keep_recovery(files, {}); !kept) return std::unexpected(kept.error());
  const Identity identity{.node = as.node, .shards = as.shards, .incarnation = 1};
  if (auto kept = keep_identity(files, identity); !kept) return std::unexpected(kept.error());
  return true;
}

}  // namespace coterie
