#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/env/posix/file_descriptor.h"
#include "base/error.h"
#include "client/tool/collect/log_cursor.h"

/// Asks the file system about log files.
namespace coterie::tool {

/// A device and an inode. They tell files apart at one moment, but may change with a mount.
using FileNumber = std::pair<std::uint64_t, std::uint64_t>;

/// A regular file, as it was at one moment.
struct LogFile {
  std::string path{};
  FileIdentity identity{};
  FileNumber number{};
  std::uint64_t size = 0;
  std::uint64_t changed_ns = 0;
};

/// These fail unless the file is a regular one.
[[nodiscard]] Result<LogFile> look_at(const std::string& path);
[[nodiscard]] Result<LogFile> look_at(int descriptor);
/// Fails if another file has taken the path.
[[nodiscard]] Result<FileDescriptor> open_log_file(const LogFile& file);
/// Returns fewer than `size` bytes only at the end of the file.
[[nodiscard]] Result<Bytes> read_part(int descriptor, std::uint64_t offset, std::size_t size);
/// Returns the first bytes of a file, unpacked if its name ends with .gz. Returns none on an error.
[[nodiscard]] Bytes head_of(const LogFile& file);

/// Returns the absolute path without symbolic links. The file need not exist.
[[nodiscard]] std::string real_path(const std::string& path);
/// Returns the time that a file would get if it were written now.
[[nodiscard]] std::uint64_t file_time_ns();

/// Lists folders, and keeps the lists for the time of one search.
class Folders {
 public:
  /// Returns the files in `folder` and in `depth` levels below it, the oldest first. It follows no
  /// symbolic links.
  [[nodiscard]] const std::vector<LogFile>& files(const std::string& folder, std::size_t depth);

 private:
  std::map<std::pair<std::string, std::size_t>, std::vector<LogFile>> lists_;
};

/// The path or pattern that the user has given.
class LogPattern {
 public:
  explicit LogPattern(const std::string& text);

  [[nodiscard]] const std::string& absolute() const { return absolute_; }
  /// Returns the absolute paths that match. If there are none, it returns absolute().
  [[nodiscard]] std::vector<std::string> paths() const;

 private:
  std::string absolute_;
  std::string glob_;  // empty for a plain path
};

}  // namespace coterie::tool
