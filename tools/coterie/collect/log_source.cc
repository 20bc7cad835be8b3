#include <algorithm>
#include <filesystem>
#include <list>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "base/env/posix/system.h"
#include "tools/coterie/changes/durable_files.h"
#include "tools/coterie/collect/limits.h"
#include "tools/coterie/collect/log_cursor.h"
#include "tools/coterie/collect/log_search.h"
#include "tools/coterie/collect/rotation_scheme.h"
#include "tools/coterie/collect/sources.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

/// Reads the logs in rounds, the oldest first. Between two rounds, it searches for changed files.
class LogSource final : public Source {
 public:
  LogSource(const Arguments& arguments, const Patience& patience)
      : followed_{.choice = arguments.file, .pattern = LogPattern(arguments.file.path)},
        bucket_(arguments.bucket),
        cursor_path_(arguments.collecting.cursor),
        patience_(patience) {
    followed_.began_ns = file_time_ns();
    const std::string cursor = real_path(cursor_path_);
    followed_.own_paths = {cursor,
                           cursor + ".lock",
                           cursor + ".writing",
                           real_path(arguments.collecting.rejects),
                           real_path("/dev/stdout"),
                           real_path("/dev/stderr")};
  }

  Result<void> start() {
    const std::string& path = followed_.choice.path;
    std::error_code ignored;
    if (path.empty() || std::filesystem::is_directory(path, ignored)) {
      return fail(ErrorCode::invalid_argument,
                  path + " is not a regular file; name a file, or a pattern such as '" +
                      (std::filesystem::path(path) / "*.log").string() + "'");
    }
    if (auto loaded = load_cursor(); !loaded) return loaded;
    search();
    return commit();
  }

  Result<std::vector<Item>> read() override {
    if (next_ == followed_.logs.end()) {
      if (!std::exchange(has_read_, false)) std::this_thread::sleep_for(collect_read_wait);
      if (SystemClock().now() >= search_at_) {
        LogFindings found = search();
        if (!found.last_lines.empty()) return std::move(found.last_lines);
        // New logs are saved first, so that their lines get the same keys after a kill.
        if (found.has_new_logs) (void)commit();  // the caller's next commit reports a failure
      }
      next_ = followed_.logs.begin();
      open_ =
          static_cast<std::size_t>(std::ranges::count_if(followed_.logs, &FollowedLog::is_open));
    }
    std::vector<Item> out;
    for (batch_bytes_ = 0; next_ != followed_.logs.end() && batch_bytes_ < buffer_.size() / 2;) {
      next_ = read_log(*next_, out) ? std::next(next_) : followed_.logs.end();
    }
    return out;
  }

  [[nodiscard]] bool is_at_end() const override { return false; }

  Result<void> commit() override {
    if (!cursor_file_) return {};
    LogCursor cursor{
        .bucket = bucket_, .path = followed_.pattern.absolute(), .began_ns = followed_.began_ns};
    for (const FollowedLog& log : followed_.logs) cursor.logs.push_back(log.mark);
    return cursor_file_->save(cursor.encode());
  }

 private:
  Result<void> load_cursor() {
    if (cursor_path_.empty()) return {};
    auto file = CursorFile::open(cursor_path_);
    if (!file && file.error().code != ErrorCode::corrupt) return std::unexpected(file.error());
    auto saved = file ? LogCursor::decode(file->cursor()) : std::nullopt;
    if (!file || (!saved && !file->cursor().empty())) {
      return fail(ErrorCode::invalid_argument,
                  cursor_path_ +
                      " is damaged, or is not a cursor of coterie import. Without this "
                      "file, the command reads the log from its beginning");
    }
    cursor_file_ = *std::move(file);
    if (!saved) return {};
    const bool is_same = saved->path == followed_.pattern.absolute();
    if (!is_same && saved->logs.empty()) return {};  // the last run has waited for a wrong path
    followed_.began_ns = saved->began_ns != 0
                             ? saved->began_ns
                             : look_at(cursor_path_).value_or(LogFile()).changed_ns;
    for (LogMark& mark : saved->logs) {
      if (mark.target.empty()) mark.target = mark.path = real_path(mark.name);
      followed_.logs.emplace_back(followed_.choice, mark);
    }
    if (saved->bucket == bucket_ && (is_same || move_from(saved->path))) return {};
    return fail(ErrorCode::invalid_argument, "the cursor " + cursor_path_ +
                                                 " belongs to the import of " + saved->path +
                                                 " into the bucket " + saved->bucket);
  }

  /// Adapts the logs of a cursor that was saved with another path or pattern. Returns false if the
  /// new path leads to none of them.
  bool move_from(const std::string& old_path) {
    const auto top_of = [](const std::string& path) {
      return folder_part(path.substr(0, path.find_first_of("*?[{")));
    };
    const auto names = followed_.pattern.paths();
    const auto is_named = [&](const FollowedLog& log) {
      return std::ranges::count(names, log.mark.name) > 0;
    };
    if (std::ranges::any_of(followed_.logs, is_named)) return true;
    const std::string from = top_of(old_path);
    const std::string to = top_of(followed_.pattern.absolute());
    for (FollowedLog& log : followed_.logs) {
      LogMark& mark = log.mark;
      if (mark.name.starts_with(from)) mark.name.replace(0, from.size(), to);
      if (mark.path.starts_with(from)) mark.path = real_path(to + mark.path.substr(from.size()));
      mark.target = real_path(mark.name);
    }
    Folders folders;
    return std::ranges::any_of(followed_.logs, [&](const FollowedLog& log) {
      const auto has_log = [&](const LogFile& file) { return log.is_in(file).value_or(false); };
      return is_named(log) && !log.is_blank() &&
             std::ranges::any_of(folders.files(folder_part(log.mark.target), 0), has_log);
    });
  }

  LogFindings search() {
    const Instant began = SystemClock().now();
    LogFindings found = search_logs(followed_, began);
    const Duration rest = (SystemClock().now() - began) * limits::log_search_rest;
    search_at_ =
        began + std::clamp<Duration>(rest, limits::log_search_pause, limits::log_search_pause_most);
    if (warned_.size() > limits::log_warnings) warned_.clear();
    for (const std::string& text : found.warnings) {
      if (warned_.insert(text).second) tell(printable(text));
    }
    found.faults.merge(std::exchange(read_faults_, {}));
    for (const auto& [path, why] : found.faults) {
      // A rotation causes faults for a moment, so one counts only if the next search meets it, too.
      const auto [outage, is_new] = outages_.try_emplace(path, printable(path), patience_);
      if (!is_new) (void)outage->second.failed(why);  // the caller notices a signal by itself
    }
    for (auto outage = outages_.begin(); outage != outages_.end();) {
      const bool is_over = !found.faults.contains(outage->first);
      if (is_over) outage->second.end();
      outage = is_over ? outages_.erase(outage) : std::next(outage);
    }
    return found;
  }

  /// Returns false if newer logs must wait, because their lines may replace those of this one.
  bool read_log(FollowedLog& log, std::vector<Item>& out) {
    const Instant now = SystemClock().now();
    if (!log.is_open() && !log.is_missing && log.has_unread() &&
        !read_faults_.contains(log.mark.path) && log.move_to(log.file, now).value_or(false)) {
      ++open_;
    }
    if (!log.is_open()) return true;
    const auto size = log.read(buffer_, out, now);
    if (!size) {
      read_faults_[log.mark.path] = size.error().message;
      log.close();  // after a fault of a network file system, only a new descriptor works
      return true;
    }
    if (log.is_truncated) {
      search_at_ = {};
      return false;
    }
    batch_bytes_ += *size;
    has_read_ = has_read_ || *size > 0;
    const bool is_long = *size > buffer_.size() / 2;
    if (is_long) return log.mark.is_current && !log.has_backlog();
    if (log.left_at && now - *log.left_at < limits::log_rotation_patience) return false;
    const Duration quiet = log.quiet_for(now);
    const bool is_deleted = log.is_missing && quiet >= limits::log_deleted_open_time;
    if (is_deleted || (log.left_at && quiet >= limits::log_rotation_patience)) log.finish(out);
    if (is_deleted || (log.left_at && quiet >= limits::log_rotated_open_time) ||
        open_ > limits::logs_open) {
      if (log.left_at) log.finish(out);
      log.close();
      --open_;
    }
    return true;
  }

  FollowedLogs followed_;
  std::string bucket_;
  std::string cursor_path_;
  Patience patience_;
  std::optional<CursorFile> cursor_file_;
  std::map<std::string, Outage> outages_;           // by path
  std::map<std::string, std::string> read_faults_;  // since the last search
  std::set<std::string> warned_;
  Instant search_at_{};
  Bytes buffer_ = Bytes(collect_read_bytes, '\0');
  std::size_t batch_bytes_ = 0;
  // The present round.
  std::list<FollowedLog>::iterator next_ = followed_.logs.end();
  std::size_t open_ = 0;
  bool has_read_ = true;
};

}  // namespace

Result<std::unique_ptr<Source>> open_log_source(const Arguments& arguments,
                                                const Patience& patience) {
  auto source = std::make_unique<LogSource>(arguments, patience);
  if (auto started = source->start(); !started) return std::unexpected(started.error());
  return source;
}

}  // namespace coterie::tool
