#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/env/file.h"
#include "storage/file_names.h"
#include "storage/store.h"

namespace coterie {

/// One file of the log.
struct LogSegment {
  std::string name;
  std::unique_ptr<File> file;
  std::uint64_t size_bytes = 0;
  /// The position of the segment's last append. Set once the segment is full.
  LogPosition last;
  /// The checksum of the batch before the segment's first batch. Only set for segments that were
  /// found when the log was opened.
  std::uint64_t chained_to = 0;
  /// The number of bytes at the end of the segment that have never been written. The first write to
  /// them also updates file system metadata, which makes its sync slower.
  std::uint64_t unfilled_bytes = 0;
  /// True if the segment may hold values that are plain or have an old key. It is wiped before it
  /// is reused.
  bool is_outdated = false;
  /// The replayed batches that no later batch calls synced, by their offsets.
  std::map<std::uint64_t, Bytes> tail = {};
};

/// Returns the file name of a log segment, such as "segment-00000007".
[[nodiscard]] inline std::string segment_name(std::uint64_t number) {
  return numbered_name("segment-", number);
}
/// Parses the number from a segment's file name. Returns 0 if `name` is not such a name.
[[nodiscard]] inline std::uint64_t segment_number(const std::string& name) {
  return number_in_name("segment-", name);
}

}  // namespace coterie
