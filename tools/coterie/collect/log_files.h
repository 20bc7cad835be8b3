#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/env/posix/file_descriptor.h"
#include "base/error.h"
#include "tools/coterie/collect/log_cursor.h"
#include "tools/coterie/files/gzip_reader.h"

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

  [[nodiscard]] bool is_gzip() const { return path.ends_with(".gz"); }
};

/// These fail unless the file is a regular one.
[[nodiscard]] Result<LogFile> look_at(const std::string& path);
[[nodiscard]] Result<LogFile> look_at(int descriptor);

/// An open log file. It unpacks gzip, but then a read must not begin before the previous one.
class LogReader {
 public:
  /// Fails if another file has taken the path.
  [[nodiscard]] static Result<LogReader> open(const LogFile& file);

  /// These return fewer bytes only at the end of the file. Errors: `io`, or `invalid_argument` if a
  /// compressed file is damaged.
  [[nodiscard]] Result<std::size_t> read(std::uint64_t offset, std::span<char> buffer);
  [[nodiscard]] Result<Bytes> part(std::uint64_t offset, std::size_t size);

  [[nodiscard]] bool is_open() const { return file_.is_open(); }
  [[nodiscard]] int descriptor() const { return file_.get(); }

 private:
  FileDescriptor file_;
  std::unique_ptr<GzipReader> gzip_;
  Bytes window_;  // the last bytes that were unpacked
  std::uint64_t window_offset_ = 0;
};

/// Returns the first bytes of a file, or none on an error.
[[nodiscard]] Bytes head_of(const LogFile& file);
/// Returns true if the end of a gzip file states this size. It has only the lowest 32 bits.
[[nodiscard]] bool unpacks_to(const LogFile& file, std::uint64_t size);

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
  /// Drops all lists, and returns true, if a file right in a listed folder has lost its path.
  bool forget_if_outdated();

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
