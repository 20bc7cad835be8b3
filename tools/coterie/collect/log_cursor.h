#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace coterie::tool {

/// Names a file even after it is renamed.
struct FileIdentity {
  std::uint64_t inode = 0;
  std::uint64_t born_ns = 0;  ///< when the file was created; 0 if the file system does not say

  bool operator==(const FileIdentity&) const = default;
};

/// Says how far one log is read, and how to recognize its file or a copy of it.
struct LogMark {
  std::string name{};    ///< the followed path under which the log was written
  std::string target{};  ///< where `name` led at that time, without symbolic links
  std::string path{};    ///< where the file was seen last
  std::string label{};   ///< see LineItems::Origin
  FileIdentity file{};
  std::uint64_t id = 0;  ///< see LineItems::Origin
  // See LinePosition.
  std::uint64_t offset = 0;
  std::uint64_t lines = 0;
  std::uint64_t tail_bytes = 0;
  std::uint64_t tail_hash = 0;
  // The first bytes of the file.
  std::uint64_t head_bytes = 0;
  std::uint64_t head_hash = 0;
  std::uint64_t size = 0;  ///< unpacked; the largest number until the end of a gzip file is read
  /// The time of the last write that was seen while the file had `name`. Its successors are newer.
  std::uint64_t named_ns = 0;
  bool is_current = false;  ///< no other file has been seen under `name` since
  bool is_gone = false;     ///< the file is neither open nor found

  bool operator==(const LogMark&) const = default;
};

/// What `import --cursor` saves (docs/reference/storage-formats.md, Cursors of logs).
struct LogCursor {
  std::string bucket{};
  std::string path{};  ///< the absolute path or pattern that the command follows
  /// The start of the first run. Files that were rotated before it are not imported.
  std::uint64_t began_ns = 0;
  std::vector<LogMark> logs{};

  [[nodiscard]] Bytes encode() const;
  /// Returns nullopt if the bytes are damaged, or have a newer format.
  [[nodiscard]] static std::optional<LogCursor> decode(BytesView bytes);
};

}  // namespace coterie::tool
