#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/env/file.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/random.h"

namespace coterie {

/// The content of the file "identity", which says to which node a data directory belongs. The node
/// writes the file when it starts for the first time, and raises the incarnation at each later
/// start.
struct Identity {
  NodeId node;
  std::uint16_t shards = 0;
  /// The incarnation with which gossip begins. It is higher than all incarnations of earlier runs.
  std::uint64_t incarnation = 0;
};

/// Loads the identity and raises its incarnation durably. If there is none, creates one: the node
/// id comes from `random`, and the number of shards is `shards`. Errors: corrupt,
/// unsupported_version, refused (the directory was made with another number of shards), io.
[[nodiscard]] Result<Identity> open_identity(FileSystem& files, std::uint16_t shards,
                                             Random& random);

/// Returns the stored identity, or nullopt if there is none yet. Errors: corrupt,
/// unsupported_version, io.
[[nodiscard]] Result<std::optional<Identity>> load_identity(FileSystem& files);
[[nodiscard]] Result<void> keep_identity(FileSystem& files, const Identity& identity);

/// Creates the ballast, a file in the root of `files` that only takes up space. It does nothing if
/// the file exists already or the disk is nearly full. When the disk is full, the node deletes the
/// ballast, so that it can still start, vote and follow the ring.
void keep_ballast(FileSystem& files);
void give_up_ballast(FileSystem& files);

/// Writes and syncs a small file. If the disk is full, the ballast is deleted to make room. An
/// older file at `path`, such as one that a crash left behind, is removed first.
[[nodiscard]] Result<void> write_file(FileSystem& files, const std::string& path,
                                      BytesView content);
/// Replaces a small file durably. After a crash, either the old or the new content is there. `path`
/// must lie in the root of `files`.
[[nodiscard]] Result<void> replace_file(FileSystem& files, const std::string& path,
                                        BytesView content);
/// Returns the content of a file, or nullopt if there is none.
[[nodiscard]] Result<std::optional<Bytes>> read_file(FileSystem& files, const std::string& path);

}  // namespace coterie
