#include "tools/coterie/collect/log_files.h"

#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <deque>
#include <filesystem>

#include "base/check.h"
#include "base/codec.h"
#include "tools/coterie/collect/limits.h"
#include "tools/coterie/files/system_calls.h"

namespace coterie::tool {
namespace {

namespace fs = std::filesystem;

std::uint64_t nanoseconds_of(const auto& time) {
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000 +
         static_cast<std::uint64_t>(time.tv_nsec);
}

Result<LogFile> status_of_log(int descriptor, const std::string& path, int flags) {
  struct statx status {};
  if (::statx(descriptor, path.c_str(), flags, STATX_BASIC_STATS | STATX_BTIME, &status) != 0) {
    return cannot("open it");
  }
  if (!S_ISREG(status.stx_mode)) {
    return fail(ErrorCode::invalid_argument, "it is not a regular file");
  }
  LogFile out{.path = path,
              .identity = {.inode = status.stx_ino},
              .number = {makedev(status.stx_dev_major, status.stx_dev_minor), status.stx_ino},
              .size = status.stx_size,
              .changed_ns = nanoseconds_of(status.stx_mtime)};
  if ((status.stx_mask & STATX_BTIME) != 0) out.identity.born_ns = nanoseconds_of(status.stx_btime);
  return out;
}

std::vector<LogFile> list_log_files(const std::string& top, std::size_t depth) {
  std::vector<LogFile> out;
  std::deque<std::pair<fs::path, std::size_t>> folders{{top, 0}};
  for (std::size_t entries = 0; !folders.empty(); folders.pop_front()) {
    const auto& [folder, level] = folders.front();
    std::error_code error;
    std::error_code ignored;
    for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
      if (level > 0 && ++entries > limits::log_search_entries) return out;
      if (const auto file = status_of_log(AT_FDCWD, at->path(), AT_SYMLINK_NOFOLLOW)) {
        out.push_back(*file);
      } else if (level < depth && !at->is_symlink(ignored) && at->is_directory(ignored)) {
        folders.emplace_back(at->path(), level + 1);
      }
    }
  }
  return out;
}

}  // namespace

Result<LogFile> look_at(const std::string& path) {
  return status_of_log(AT_FDCWD, path, 0);
}

Result<LogFile> look_at(int descriptor) {
  return status_of_log(descriptor, "", AT_EMPTY_PATH);
}

Result<LogReader> LogReader::open(const LogFile& file) {
  LogReader out;
  out.file_ = FileDescriptor(::open(file.path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!out.is_open()) return cannot("open it");
  const auto opened = look_at(out.descriptor());
  if (!opened) return std::unexpected(opened.error());
  if (opened->identity != file.identity) return fail(ErrorCode::io, "it is being renamed");
  if (file.is_gzip()) out.gzip_ = std::make_unique<GzipReader>(out.descriptor(), 0, "it");
  return out;
}

Result<std::size_t> LogReader::read(std::uint64_t offset, std::span<char> buffer) {
  if (!gzip_) {
    const ssize_t got =
        ::pread(descriptor(), buffer.data(), buffer.size(), static_cast<off_t>(offset));
    if (got < 0) return cannot("read it");
    return static_cast<std::size_t>(got);
  }
  check(offset >= window_offset_, "a compressed log is read forwards");
  constexpr std::size_t step_bytes = 64U << 10;
  for (Bytes step;;) {
    const std::size_t passed = std::min(offset - window_offset_, window_.size());
    window_.erase(0, passed);
    window_offset_ += passed;
    if (window_.size() >= buffer.size()) break;
    step.resize(std::min(step_bytes, offset - window_offset_ + buffer.size() - window_.size()));
    const auto got = gzip_->read(step);
    if (!got) return std::unexpected(got.error());
    if (*got == 0) break;
    window_.append(step, 0, *got);
  }
  return window_.copy(buffer.data(), buffer.size());
}

Result<Bytes> LogReader::part(std::uint64_t offset, std::size_t size) {
  Bytes out(size, '\0');
  const auto got = read(offset, out);
  if (!got) return std::unexpected(got.error());
  out.resize(*got);
  return out;
}

Bytes head_of(const LogFile& file) {
  auto opened = LogReader::open(file);
  return opened ? opened->part(0, limits::log_head_bytes).value_or("") : "";
}

bool unpacks_to(const LogFile& file, std::uint64_t size) {
  const auto opened = LogReader::open(file);
  Bytes end(sizeof(std::uint32_t), '\0');
  const auto at = static_cast<off_t>(file.size) - std::ssize(end);
  return opened && ::pread(opened->descriptor(), end.data(), end.size(), at) == std::ssize(end) &&
         ByteReader(end).u32() == static_cast<std::uint32_t>(size);
}

std::string real_path(const std::string& path) {
  std::error_code error;
  const fs::path real = fs::weakly_canonical(fs::absolute(path, error), error);
  return error ? path : real.string();
}

std::uint64_t file_time_ns() {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME_COARSE, &now);
  return nanoseconds_of(now);
}

const std::vector<LogFile>& Folders::files(const std::string& folder, std::size_t depth) {
  const auto [place, is_new] = lists_.try_emplace({folder, depth});
  std::vector<LogFile>& list = place->second;
  if (!is_new) return list;
  // A listing may lack a file that is renamed meanwhile.
  for (int i = 0; i < limits::log_listings; ++i) {
    const auto before = std::exchange(list, list_log_files(folder, depth));
    if (std::ranges::equal(before, list, {}, &LogFile::number, &LogFile::number)) break;
  }
  std::ranges::sort(list, {}, &LogFile::changed_ns);
  return list;
}

bool Folders::forget_if_outdated() {
  const auto has_moved = [](const LogFile& file) {
    return look_at(file.path).value_or(LogFile()).identity != file.identity;
  };
  const bool is_outdated = std::ranges::any_of(lists_, [&](const auto& each) {
    return each.first.second == 0 && std::ranges::any_of(each.second, has_moved);
  });
  if (is_outdated) lists_.clear();
  return is_outdated;
}

LogPattern::LogPattern(const std::string& text) {
  std::error_code ignored;
  absolute_ = fs::absolute(text, ignored).lexically_normal();
  if (text.find_first_of("*?[{") == std::string::npos || look_at(absolute_)) return;
  std::string folder;
  for (const char letter : fs::current_path(ignored).string()) {
    if (std::string_view("*?[{\\").contains(letter)) folder += '\\';
    folder += letter;
  }
  glob_ = (fs::path(folder) / text).lexically_normal();
}

std::vector<std::string> LogPattern::paths() const {
  std::vector<std::string> out{absolute_};
  if (glob_.empty()) return out;
  glob_t found{};
  if (::glob(glob_.c_str(), GLOB_BRACE, nullptr, &found) == 0) {
    out.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  }
  ::globfree(&found);
  return out;
}

}  // namespace coterie::tool
