#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/env/file.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/random.h"

namespace coterie {

/// The content of the file "identity", which records the node that a data directory belongs to. The
/// node creates the file on its first start and raises the incarnation on every restart.
struct Identity {
  NodeId node;
  std::uint16_t shards = 0;
  /// The initial incarnation for gossip. It is higher than any that the node used before this
  /// start.
  std::uint64_t incarnation = 0;
};

/// Loads the node's identity and durably raises its incarnation. If no identity is stored,
/// creates one with `shards` shards and a node id from `random`. Errors: corrupt,
/// unsupported_version, refused (the directory was created with a different number of shards), io.
[[nodiscard]] Result<Identity> open_identity(FileSystem& files, std::uint16_t shards,
                                             Random& random);

/// Returns the stored identity, or nullopt if there is none yet. Errors: corrupt,
/// unsupported_version, io.
[[nodiscard]] Result<std::optional<Identity>> load_identity(FileSystem& files);
[[nodiscard]] Result<void> keep_identity(FileSystem& files, const Identity& identity);

/// Creates the ballast, a file in the root of `files` whose only purpose is to reserve disk space.
/// Does nothing if the file already exists or the disk is nearly full. When the disk fills up, the
/// node deletes the ballast so that it can still start, vote and store new epochs.
void keep_ballast(FileSystem& files);
void give_up_ballast(FileSystem& files);

/// Writes and syncs a small file. If the disk is full, deletes the ballast file (see
/// keep_ballast()) to make room. Any existing file at `path`, such as one left behind by a crash,
/// is removed first.
[[nodiscard]] Result<void> write_file(FileSystem& files, const std::string& path,
                                      BytesView content);
/// Replaces a small file atomically and durably: after a crash, it has either the old or the new
/// content. `path` must be in the root directory of `files`.
[[nodiscard]] Result<void> replace_file(FileSystem& files, const std::string& path,
                                        BytesView content);
/// Returns the content of a file, or nullopt if the file does not exist.
[[nodiscard]] Result<std::optional<Bytes>> read_file(FileSystem& files, const std::string& path);

}  // namespace coterie
