#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <deque>
#include <filesystem>
#include <thread>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "base/hash.h"
#include "client/tool/changes/durable_files.h"
#include "client/tool/collect/line_items.h"
#include "client/tool/collect/log_cursor.h"
#include "client/tool/collect/sources.h"
#include "client/tool/files/system_calls.h"

namespace coterie::tool {
namespace {

namespace fs = std::filesystem;

/// A renamed file is read until its successor has lines, and it has had none for this long.
constexpr std::chrono::seconds rotation_patience{1};
/// The shortest time between two searches of the folder for a successor.
constexpr std::chrono::seconds rotation_search_pause{1};
/// Some writers may still use the renamed file. So it stays open until it has had no lines for this
/// long, unless more files are waiting like this.
constexpr std::chrono::minutes late_lines_patience{5};
constexpr std::size_t renamed_files_most = 8;

struct LogFile {
  std::string path;
  FileIdentity identity{};
  std::uint64_t size = 0;
  std::uint64_t changed_ns = 0;
};

/// A file that the source has left for its successor. The cursor does not cover it.
struct RenamedLog {
  FileDescriptor file;
  LineItems lines;
  std::uint64_t offset = 0;
  Instant close_at{};
};

std::uint64_t nanoseconds_of(const statx_timestamp& time) {
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000 + time.tv_nsec;
}

/// Describes the file `fd`, or else the one at `path`. Returns nullopt unless it is a regular file.
std::optional<LogFile> look_at(const std::string& path, int fd = AT_FDCWD) {
  struct statx status {};
  const bool is_open = fd != AT_FDCWD;
  if (::statx(fd, is_open ? "" : path.c_str(), is_open ? AT_EMPTY_PATH : 0,
              STATX_BASIC_STATS | STATX_BTIME, &status) != 0 ||
      !S_ISREG(status.stx_mode)) {
    return std::nullopt;
  }
  LogFile out{.path = path, .identity = {.inode = status.stx_ino}, .size = status.stx_size};
  out.changed_ns = nanoseconds_of(status.stx_mtime);
  if ((status.stx_mask & STATX_BTIME) != 0) out.identity.born_ns = nanoseconds_of(status.stx_btime);
  return out;
}

/// Returns the regular files in the folder of `path`.
std::vector<LogFile> files_beside(const fs::path& path) {
  std::vector<LogFile> out;
  std::error_code error;
  for (fs::directory_iterator at(path.parent_path(), error), end; !error && at != end;
       at.increment(error)) {
    if (const auto file = look_at(at->path())) out.push_back(*file);
  }
  return out;
}

/// Returns true if `name` is `path` with a number or a date behind it.
bool is_rotated_name(const std::string& name, const std::string& path) {
  return name.starts_with(path) && name.find_first_of(".-_", path.size()) == path.size() &&
         name.find_first_not_of("0123456789.-_", path.size()) == Bytes::npos;
}

bool is_compressed_log(const std::string& name, const std::string& path) {
  const std::string ending = fs::path(name).extension();
  return (ending == ".gz" || ending == ".xz" || ending == ".zst" || ending == ".bz2" ||
          ending == ".lz4" || ending == ".zip") &&
         is_rotated_name(name.substr(0, name.size() - ending.size() + 1), path);
}

/// Returns the file that got the name `path` after the file `old`. If the log was rotated several
/// times, that file now has a name such as app.log.1 or app.log-20261121.
std::string successor_of(const FileIdentity& old, const std::string& path) {
  std::optional<LogFile> next = look_at(path);
  for (const LogFile& file : files_beside(path)) {
    const std::uint64_t born_ns = file.identity.born_ns;
    if (is_rotated_name(file.path, path) && born_ns > old.born_ns &&
        (!next || born_ns < next->identity.born_ns)) {
      next = file;
    }
  }
  return next ? next->path : path;
}

/// Returns a number that is the same whenever this file is read, and differs for all other files.
std::uint64_t id_of(const FileIdentity& file) {
  std::array<char, 256> host{};
  if (file.born_ns == 0) ::gethostname(host.data(), host.size() - 1);
  return hash64(std::to_string(file.inode) + " " + host.data(), file.born_ns);
}

class LogSource final : public Source {
 public:
  explicit LogSource(const Arguments& arguments)
      : choice_(arguments.file), cursor_path_(arguments.collecting.cursor) {
    std::error_code ignored;
    cursor_.bucket = arguments.bucket;
    cursor_.path = fs::absolute(choice_.path, ignored).lexically_normal();
  }

  Result<void> start() {
    if (cursor_path_.empty()) return open(cursor_.path);
    auto file = CursorFile::open(cursor_path_);
    if (!file && file.error().code != ErrorCode::corrupt) return std::unexpected(file.error());
    const auto saved = file ? LogCursor::decode(file->cursor()) : std::nullopt;
    if (!file || (!saved && !file->cursor().empty())) {
      return fail(ErrorCode::invalid_argument,
                  cursor_path_ +
                      " is damaged, or is not a cursor of coterie import. Without this "
                      "file, the command reads the log from its beginning");
    }
    cursor_file_ = *std::move(file);
    auto opened = saved ? resume(*saved) : open(cursor_.path);
    return opened ? commit() : opened;
  }

  Result<std::vector<Item>> read() override {
    std::vector<Item> out;
    if (auto late = read_late_lines(out); !late) return std::unexpected(late.error());
    // One call reads the new bytes and those before them, so no truncation can come between.
    const ssize_t size = ::pread(file_.get(), buffer_.data(), buffer_.size(),
                                 static_cast<off_t>(offset_ - tail_.size()));
    if (size < 0) return cannot("read " + name_);
    std::string_view bytes(buffer_.data(), static_cast<std::size_t>(size));
    if (!bytes.starts_with(tail_)) {
      lines_->finish(out);
      begin_again();
      return out;
    }
    bytes.remove_prefix(tail_.size());
    if (bytes.empty()) {
      if (!out.empty()) return out;
      if (auto waited = wait_or_move_on(out); !waited) return std::unexpected(waited.error());
      return out;
    }
    replaced_since_.reset();
    offset_ += bytes.size();
    extend_tail(tail_, bytes);
    lines_->add(bytes, out);
    return out;
  }

  [[nodiscard]] bool is_at_end() const override { return false; }

  Result<void> commit() override {
    if (!cursor_file_) return {};
    const LinePosition& position = lines_->position();
    cursor_.offset = position.offset;
    cursor_.lines = position.lines;
    cursor_.tail_bytes = position.tail.size();
    cursor_.tail_hash = hash64(position.tail);
    return cursor_file_->save(cursor_.encode());
  }

 private:
  Result<void> open(const std::string& path) {
    name_ = path == cursor_.path ? choice_.path : path;
    FileDescriptor file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!file.is_open()) return cannot("open " + name_);
    const auto found = look_at(path, file.get());
    if (!found) return fail(ErrorCode::invalid_argument, name_ + " is not a regular file");
    file_ = std::move(file);
    cursor_.file = found->identity;
    cursor_.id = id_of(found->identity);
    read_from({});
    return {};
  }

  void read_from(const LinePosition& position) {
    lines_.emplace(choice_,
                   LineItems::Origin{
                       .name = name_, .label = fs::path(cursor_.path).filename(), .id = cursor_.id},
                   position);
    offset_ = position.offset;
    tail_ = position.tail;
    replaced_since_.reset();
    search_at_ = {};
  }

  void begin_again() {
    tell(name_ +
         " was truncated; reading it from its beginning. Lines that were not read "
         "before the truncation are not imported");
    cursor_.id = hash64("truncated", cursor_.id);
    read_from({});
  }

  Result<void> resume(const LogCursor& saved) {
    if (saved.path != cursor_.path || saved.bucket != cursor_.bucket) {
      return fail(ErrorCode::invalid_argument, "the cursor " + cursor_path_ +
                                                   " belongs to the import of " + saved.path +
                                                   " into the bucket " + saved.bucket);
    }
    for (const LogFile& file : files_beside(cursor_.path)) {
      if (file.identity != saved.file) continue;
      if (auto opened = open(file.path); !opened) return opened;
      if (cursor_.file != saved.file) return resume(saved);  // it was renamed just now
      cursor_.id = saved.id;
      Bytes tail(std::min(saved.tail_bytes, line_tail_bytes), '\0');
      const ssize_t size = ::pread(file_.get(), tail.data(), tail.size(),
                                   static_cast<off_t>(saved.offset - tail.size()));
      if (size < 0) return cannot("read " + name_);
      read_from({.offset = saved.offset, .lines = saved.lines, .tail = tail});
      if (size != std::ssize(tail) || hash64(tail) != saved.tail_hash) begin_again();
      return {};
    }
    tell("the file that was read as " + choice_.path + " is gone. If it had more than " +
         std::to_string(saved.lines) + " lines, the others are not imported");
    tell_of_compressed_logs(saved.file.born_ns);
    return open(successor_of(saved.file, cursor_.path));
  }

  /// Names each compressed file once that has lines from after `since_ns`.
  void tell_of_compressed_logs(std::uint64_t since_ns) {
    since_ns = std::max(since_ns, told_until_ns_);
    for (const LogFile& file : files_beside(cursor_.path)) {
      if (file.changed_ns <= since_ns || !is_compressed_log(file.path, cursor_.path)) continue;
      tell(file.path +
           " is compressed, so its new lines are not imported; unpack it and import it");
      told_until_ns_ = std::max(told_until_ns_, file.changed_ns);
    }
  }

  Result<void> read_late_lines(std::vector<Item>& out) {
    const Instant now = SystemClock().now();
    for (auto log = renamed_.begin(); log != renamed_.end();) {
      const ssize_t size =
          ::pread(log->file.get(), buffer_.data(), buffer_.size(), static_cast<off_t>(log->offset));
      if (size < 0) return cannot("read the file that was " + choice_.path);
      log->lines.add({buffer_.data(), static_cast<std::size_t>(size)}, out);
      log->offset += static_cast<std::size_t>(size);
      if (size > 0) log->close_at = now + late_lines_patience;
      const bool is_over = now >= log->close_at || renamed_.size() > renamed_files_most;
      if (is_over) log->lines.finish(out);
      log = is_over ? renamed_.erase(log) : std::next(log);
    }
    return {};
  }

  /// Handles the end of the open file.
  Result<void> wait_or_move_on(std::vector<Item>& out) {
    const auto named = look_at(cursor_.path);
    const Instant now = SystemClock().now();
    if (!named || named->identity == cursor_.file) {
      replaced_since_.reset();
    } else if (now >= search_at_) {
      search_at_ = now + rotation_search_pause;
      const std::string next = successor_of(cursor_.file, cursor_.path);
      // While the next file is empty, the program that logs may still use the old one.
      if (next == cursor_.path && named->size == 0) {
        replaced_since_.reset();
      } else if (!replaced_since_) {
        replaced_since_ = now;
      } else if (now - *replaced_since_ >= rotation_patience) {
        if (const auto old = look_at(name_, file_.get())) tell_of_compressed_logs(old->changed_ns);
        lines_->finish(out);
        renamed_.push_back({std::move(file_), *lines_, offset_, now + late_lines_patience});
        return open(next);
      }
    }
    std::this_thread::sleep_for(collect_read_wait);
    return {};
  }

  FileChoice choice_;
  std::string cursor_path_;
  LogCursor cursor_;
  std::optional<CursorFile> cursor_file_;
  FileDescriptor file_;
  std::string name_;  // of the open file
  std::optional<LineItems> lines_;
  std::uint64_t offset_ = 0;  // how far the file is read, which may be within a line
  Bytes tail_;                // the last bytes before `offset_`
  Bytes buffer_ = Bytes(collect_read_bytes, '\0');
  std::optional<Instant> replaced_since_;
  Instant search_at_{};
  std::deque<RenamedLog> renamed_;  // the oldest comes first
  std::uint64_t told_until_ns_ = 0;
};

}  // namespace

Result<std::unique_ptr<Source>> open_log_source(const Arguments& arguments) {
  auto source = std::make_unique<LogSource>(arguments);
  if (auto started = source->start(); !started) return std::unexpected(started.error());
  return source;
}

}  // namespace coterie::tool
