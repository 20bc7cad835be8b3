#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace coterie::tool {

/// Names a file even after it is renamed.
struct FileIdentity {
  std::uint64_t inode = 0;
  std::uint64_t born_ns = 0;  ///< when the file was created; 0 if the file system does not say

  bool operator==(const FileIdentity&) const = default;
};

/// What `import --cursor` saves.
struct LogCursor {
  std::string bucket;
  std::string path;  ///< the absolute path that the command follows
  FileIdentity file{};
  std::uint64_t id = 0;  ///< see LineItems::Origin; it changes when the file is truncated
  // See LinePosition.
  std::uint64_t offset = 0;
  std::uint64_t lines = 0;
  std::uint64_t tail_bytes = 0;
  std::uint64_t tail_hash = 0;

  [[nodiscard]] Bytes encode() const;
  /// Returns nullopt if the bytes are damaged.
  [[nodiscard]] static std::optional<LogCursor> decode(BytesView bytes);
};

}  // namespace coterie::tool
