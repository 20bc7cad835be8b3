#include "tools/coterie/collect/log_search.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/hash.h"
#include "tools/coterie/collect/limits.h"
#include "tools/coterie/collect/rotation_scheme.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

/// Some file systems and archives round the times of files by this much.
constexpr std::uint64_t file_time_slack_ns = 2'000'000'000;

/// Returns a number that is the same whenever this file is read, and differs for all other files.
std::uint64_t id_of(const FileIdentity& file) {
  std::array<char, 256> host{};
  if (file.born_ns == 0) ::gethostname(host.data(), host.size() - 1);
  return hash64(std::to_string(file.inode) + " " + host.data(), file.born_ns);
}

/// Returns true if `whole` has the last bytes of `part` at the same place.
bool ends_within(const LogFile& part, const LogFile& whole) {
  const std::size_t size = std::min(part.size, limits::log_head_bytes);
  const auto end_in = [&](const LogFile& file) {
    auto opened = LogReader::open(file);
    return opened ? opened->part(part.size - size, size).value_or("") : "";
  };
  const Bytes end = end_in(part);
  return !end.empty() && !whole.is_gzip() && end == end_in(whole);
}

/// Returns true if the file that was compressed is still there. The compression may be going on.
bool has_original(const LogFile& compressed) {
  const auto original = look_at(compressed.path.substr(0, compressed.path.rfind('.')));
  return original && original->changed_ns <= compressed.changed_ns;
}

bool is_born_since(const LogFile& file, std::uint64_t time_ns) {
  return file.identity.born_ns == 0 || file.identity.born_ns >= time_ns;
}

/// Returns true if the rotation of `log` makes files with this path, which `old` has had before.
bool is_rotated_path(const std::string& path, const LogMark& old, const LogMark& log) {
  const std::string_view stem = std::string_view(log.target).substr(0, log.target.rfind('.'));
  if (!log.is_current || log.name == old.name || !path.starts_with(stem)) return false;
  return RotationScheme({.written = log.target, .rotated = old.path == path ? "" : old.path})
      .fits(path);
}

/// Returns true if `copy` was made of a file that has not been truncated since.
bool is_fresh_copy(const LogFile& copy, const LogFile& original) {
  return copy.identity.born_ns > original.identity.born_ns &&
         (copy.changed_ns > original.changed_ns || copy.size >= limits::log_head_bytes) &&
         ends_within(copy, original);
}

class LogSearch {
 public:
  LogSearch(FollowedLogs& followed, Instant now) : followed_(followed), now_(now) {}

  LogFindings run() {
    match_names();
    find_known_logs();
    for (const auto& [name, file] : named_) look_at_name(name, file);
    for (FollowedLog* log : changed_) {
      const LogMark& mark = log->mark;
      if (mark.is_current && !named_.contains(mark.name)) add_missed(mark.name, log, nullptr);
    }
    for (const LogFile& file : compressed_) warn_of_compressed(file);
    added_.sort([](const FollowedLog& one, const FollowedLog& other) {
      return std::tie(one.file.changed_ns, one.mark.is_current, one.mark.file.born_ns) <
             std::tie(other.file.changed_ns, other.mark.is_current, other.mark.file.born_ns);
    });
    for (FollowedLog& log : added_) check(log);
    followed_.logs.splice(followed_.logs.end(), added_);
    retire_logs();
    followed_.searched_ns = time_ns_;
    return std::move(out_);
  }

 private:
  void warn(std::string text) { out_.warnings.push_back(std::move(text)); }

  [[nodiscard]] bool is_unknown(const LogFile& file) const {
    return !known_.contains(file.number) && !followed_.own_paths.contains(file.path);
  }

  void match_names() {
    const std::string& pattern = followed_.pattern.absolute();
    for (const std::string& name : followed_.pattern.paths()) {
      const auto file = look_at(real_path(name));
      if (!file) {
        const bool matters = name == pattern || file.error().code == ErrorCode::io;
        if (matters) out_.faults[name] = file.error().message;
      } else if (file->is_gzip() || (name != pattern && has_compressed_name(name))) {
        compressed_.push_back(*file);
      } else if (named_.size() == limits::logs_matched) {
        out_.faults["some files of " + pattern] =
            "only the first " + std::to_string(limits::logs_matched) + " files are followed";
      } else if (is_unknown(*file)) {
        named_[name] = *file;
        named_files_.insert(file->number);
      }
    }
    if (named_.empty() && out_.faults.empty()) out_.faults[pattern] = "it matches no log";
  }

  void check(FollowedLog& log) {
    const bool was_open = log.is_open();
    const auto checked = log.check(open_ < limits::logs_open, now_);
    if (!checked) out_.faults[log.mark.path] = checked.error().message;
    if (log.is_blank()) were_blank_.insert(&log);
    if (log.note_head()) out_.has_new_logs = true;
    if (log.is_open() && !was_open) ++open_;
    if (log.is_truncated) truncated_ids_[log.file.number] = log.mark.id;
    if (!log.is_missing) known_[log.file.number] = &log;
  }

  void find_known_logs() {
    open_ = static_cast<std::size_t>(std::ranges::count_if(followed_.logs, &FollowedLog::is_open));
    std::vector<FollowedLog*> sought;
    std::vector<FollowedLog*> missed_before;
    std::vector<FollowedLog*> overdue;
    for (FollowedLog& log : followed_.logs) {
      if (log.mark.is_current) current_[log.mark.name] = &log;
      const bool was_missing = log.is_missing;
      const std::string path = log.mark.path;
      check(log);
      if (log.is_missing != was_missing || log.mark.path != path || followed_.searched_ns == 0) {
        changed_.push_back(&log);
      }
      if (!log.is_missing) continue;
      const bool is_settled = was_missing && (log.is_open() || log.mark.is_gone);
      (is_settled ? missed_before : sought).push_back(&log);
      // One search may overlook a file that is being renamed.
      if (was_missing || log.is_truncated || log.mark.is_current) overdue.push_back(&log);
    }
    // A folder that was away may be back, or a copy may have taken its place.
    for (FollowedLog* log : missed_before) {
      const auto named = named_.find(log->mark.name);
      if (named != named_.end() && is_unknown(named->second) && !log->left_at)
        sought.push_back(log);
    }
    seek(std::move(sought));
    for (FollowedLog* log : overdue) {
      if (log->is_missing && !log->is_open() && !log->mark.is_gone) give_up(*log);
    }
  }

  /// Tries again if a rotation is going on, because a copy that is overlooked is imported twice.
  void seek(std::vector<FollowedLog*> sought) {
    for (int i = 0; i < limits::log_listings; ++i) {
      // Inodes come first, because two logs may have the same contents.
      for (FollowedLog* log : sought) find_inode(*log);
      for (FollowedLog* log : sought) {
        if (log->is_missing) find_copy(*log);
      }
      std::erase_if(sought, [](const FollowedLog* log) { return !log->is_missing; });
      if (sought.empty() || !folders_.forget_if_outdated()) return;
    }
  }

  /// Offers the unknown files around a log to `take`, the nearest first, until it returns true.
  bool offer_files(const LogMark& mark, const auto& take) {
    const auto offer = [&](const LogFile& file) { return is_unknown(file) && take(file); };
    const auto named = named_.find(mark.name);
    if (named != named_.end() && offer(named->second)) return true;
    std::set<std::string> near{folder_part(real_path(mark.name)), folder_part(mark.path)};
    if (mark.is_current) near.insert(folder_part(last_rotated_path(mark.name)));
    near.erase("");
    for (const std::size_t depth : {std::size_t{0}, limits::log_search_depth}) {
      for (const std::string& folder : near) {
        if (std::ranges::any_of(folders_.files(folder, depth), offer)) return true;
      }
    }
    return std::ranges::any_of(named_, [&](const auto& each) { return offer(each.second); });
  }

  /// Returns the files above a log's folder and in the folders beside it.
  const std::vector<LogFile>& neighbours_of(const LogMark& mark) {
    return folders_.files(real_path(folder_part(mark.path) + ".."), 1);
  }

  void find_inode(FollowedLog& log) {
    const auto take = [&](const LogFile& file) {
      if (file.identity != log.mark.file || !is_unknown(file)) return false;
      // Without a time of birth, the inode may belong to a new file by now.
      if (file.identity.born_ns == 0 && !log.is_in(file).value_or(false)) return false;
      log.found_as(file);
      check(log);
      return true;
    };
    if (log.is_truncated || offer_files(log.mark, take) || log.is_open()) return;
    if (!log.mark.is_current || log.mark.file.born_ns == 0) return;
    for (const LogFile& file : neighbours_of(log.mark)) {
      if (take(file)) return;
    }
  }

  [[nodiscard]] bool may_be_copy(const FollowedLog& log, const LogFile& file) const {
    const LogMark& mark = log.mark;
    if (file.identity == mark.file) return false;
    if (name_part(file.path) == name_part(mark.path)) return true;
    if (file.changed_ns + file_time_slack_ns < mark.named_ns) return false;
    if (!mark.is_current && file.path == mark.target) return false;
    if (!log.is_short()) return true;
    return RotationScheme({.written = mark.target}).fits(file.path) ||
           (mark.is_current && !named_files_.contains(file.number));
  }

  bool move_to_copy(FollowedLog& log, const LogFile& copy) {
    const bool was_truncated = log.is_truncated;
    if (log.is_blank() || !log.move_to(copy, now_).value_or(false)) return false;
    if (++open_ > limits::logs_open) log.close();
    known_[copy.number] = &log;
    if (log.mark.is_current) {
      warn(log.mark.name + (was_truncated ? " was truncated" : " was replaced") +
           "; going on after line " + std::to_string(log.mark.lines) + " in its copy " + copy.path);
    }
    return true;
  }

  void find_copy(FollowedLog& log) {
    const LogMark mark = log.mark;
    const auto take_plain = [&](const LogFile& file) {
      return !file.is_gzip() && file.size >= mark.offset && may_be_copy(log, file) &&
             move_to_copy(log, file);
    };
    // A deleted file that is open may still get lines.
    const auto take_gzip = [&](const LogFile& file) {
      return file.is_gzip() && !log.is_open() && !has_original(file) && may_be_copy(log, file) &&
             move_to_copy(log, file);
    };
    if (offer_files(mark, take_plain) || offer_files(mark, take_gzip)) return;
    if (!mark.is_current || log.is_open()) return;
    for (const LogFile& file : neighbours_of(mark)) {
      const std::string name = name_part(file.path);
      const bool is_rotated = name != name_part(mark.path) && name.contains(name_part(mark.path));
      if (log.is_short() || !is_rotated || !is_unknown(file)) continue;
      if (take_plain(file) || take_gzip(file)) return;
    }
    if (!log.is_truncated) return;
    // The last lines that were read may have been written between the copy and the truncation.
    offer_files(mark, [&](const LogFile& file) {
      if (file.is_gzip() || file.size >= mark.offset || !may_be_copy(log, file)) return false;
      if (!log.began_like(head_of(file))) return false;
      warn(mark.name + " was truncated, and its copy " + file.path + " ends before line " +
           std::to_string(mark.lines + 1) + ". If it had more lines, they are not imported");
      log.move_to_end_of(file);
      known_[file.number] = &log;
      return true;
    });
  }

  void give_up(FollowedLog& log) {
    LogMark& mark = log.mark;
    mark.is_gone = true;
    if (log.is_truncated && mark.is_current) {
      tell(mark.name +
           " was truncated; reading it from its beginning. Lines that were not read "
           "before the truncation are not imported");
    } else if (log.has_unread() || (mark.is_current && was_away())) {
      warn("the file that was read as " + mark.name + " is gone. If it had more than " +
           std::to_string(mark.lines) + " lines, the others are not imported");
    }
  }

  /// Returns true if the command has not watched the files for a while.
  [[nodiscard]] bool was_away() const {
    return time_ns_ > followed_.searched_ns + file_time_slack_ns;
  }

  void look_at_name(const std::string& name, const LogFile& file) {
    FollowedLog* old = current_.contains(name) ? current_[name] : nullptr;
    if (is_unknown(file)) {
      // The file may be a copy. Only its contents can tell, so the decision must wait for them.
      if (const auto opened = LogReader::open(file); !opened) {
        out_.faults[name] = opened.error().message;
        return;
      }
      if (is_spare_copy(file, old)) return;
      const bool is_other_folder = old != nullptr && !old->is_missing &&
                                   name_part(old->mark.path) == name_part(file.path) &&
                                   ends_within(old->file, file);
      if (!is_other_folder || !move_to_copy(*old, file)) add(name, file);
    }
    FollowedLog& log = *known_[file.number];
    LogMark& mark = log.mark;
    // A pattern may match the new name of a rotated file, or several links to one file.
    if (old == nullptr && mark.name != name) return;
    if (old != &log) {
      add_missed(name, old, &file);
    } else if (may_hide_rotation(log, file)) {
      const std::size_t count = added_.size();
      add_missed(name, old, &file);
      if (added_.size() > count) read_with_added(log);
    }
    if (old != nullptr) old->mark.is_current = false;
    current_.erase(name);
    if (mark.is_current) return;
    current_[name] = &log;
    log.left_at.reset();
    mark.is_current = true;
    mark.name = name;
    mark.target = file.path;
    mark.named_ns = std::min(file.changed_ns, time_ns_);
  }

  /// A truncation leaves no trace in a file that was empty, or that begins with the same lines
  /// again.
  [[nodiscard]] bool may_hide_rotation(const FollowedLog& log, const LogFile& file) const {
    const bool has_changed = file.changed_ns != log.mark.named_ns;
    if (were_blank_.contains(&log)) return has_changed || !log.is_blank();
    return has_changed && log.is_short() && was_away();
  }

  /// Sorts a known log among the added ones, because some of those have older lines.
  void read_with_added(const FollowedLog& log) {
    const auto is_it = [&](const FollowedLog& each) { return &each == &log; };
    added_.splice(added_.end(), followed_.logs, std::ranges::find_if(followed_.logs, is_it));
  }

  /// Returns true if a known log has all lines of the file. With copytruncate, that is so until the
  /// truncation. `old` is the log that had the file's name before, or null.
  bool is_spare_copy(const LogFile& file, const FollowedLog* old) {
    const Bytes head = head_of(file);
    const auto is_original = [&](const FollowedLog& log) {
      if (old != nullptr && !is_rotated_path(file.path, old->mark, log.mark)) return false;
      if (log.is_missing || (file.size > 0 && !log.began_like(head))) return false;
      if (file.size == 0) return true;  // a copy may just have begun
      // If the log was truncated just now, the next search goes on in the copy.
      if (!ends_within(file, log.file))
        return !log.file.is_gzip() && !log.is_in(log.file).value_or(true);
      if (RotationScheme({.written = log.mark.path}).fits(file.path)) return true;
      if (file.size < limits::log_head_bytes) return false;
      warn(file.path + " is a copy of " + log.mark.path + "; it is imported once they differ");
      return true;
    };
    return std::ranges::any_of(followed_.logs, is_original) ||
           std::ranges::any_of(added_, [&](const FollowedLog& log) {
             return is_born_since(file, log.mark.file.born_ns) &&
                    file.path.starts_with(log.mark.path) && is_original(log);
           });
  }

  void add(const std::string& name, const LogFile& file) {
    const auto truncated = truncated_ids_.find(file.number);
    const std::uint64_t id = truncated == truncated_ids_.end()
                                 ? id_of(file.identity)
                                 : hash64("truncated", truncated->second);
    FollowedLog& log = added_.emplace_back(
        followed_.choice,
        LogMark{.name = name, .target = real_path(name), .label = name_part(name), .id = id});
    log.found_as(file);
    if (log.note_head()) out_.has_new_logs = true;
    known_[file.number] = &log;
  }

  /// Adds the files that had `name` after the log `old` and before the file `present`. Either may
  /// be null.
  void add_missed(const std::string& name, const FollowedLog* old, const LogFile* present) {
    const bool has_old = old != nullptr;
    const std::string written = has_old ? old->mark.target : real_path(name);
    const RotationScheme scheme({.written = written,
                                 .rotated = has_old ? last_rotated_path(name) : "",
                                 .successor = present != nullptr ? present->path : ""});
    const std::uint64_t since_ns = std::max(followed_.began_ns, has_old ? old->mark.named_ns : 0);
    if (has_old && old->is_missing && old->is_open() && was_away()) {
      warn(name + " was deleted while the command was held up. It is read to its end, but if " +
           "later files of that name were deleted too, they are not imported");
    }
    const bool is_there = has_old && !old->is_missing;
    const bool has_stayed = is_there && present != nullptr && present->identity == old->mark.file;
    const auto consider = [&](const LogFile& file) {
      if (file.changed_ns < since_ns || file.size == 0 || !is_unknown(file)) return;
      if (named_files_.contains(file.number) || file.path == written) return;
      const bool fits = scheme.fits(file.path);
      const bool resembles = scheme.resembles(file.path);
      const bool may_fit = fits || (((has_old && !has_stayed) || resembles) &&
                                    lies_between(file, since_ns, present));
      if (has_compressed_name(file.path)) {
        if ((may_fit || resembles) && file.changed_ns > since_ns) compressed_.push_back(file);
      } else if (fits && is_born_since(file, since_ns)) {
        // A copy is not a rotated file before its original is truncated.
        if (present != nullptr && is_fresh_copy(file, *present)) return;
        const bool may_be_spare =
            has_stayed || (is_there && file.changed_ns < old->file.changed_ns);
        if (!may_be_spare || !ends_within(file, old->file)) add(name, file);
      } else if (may_fit) {
        warn(file.path + " is not imported. If it is a rotated file of " + name +
             ", pipe its lines into coterie import --follow");
      }
    };
    std::ranges::for_each(folders_.files(folder_part(written), 0), consider);
    // Without the old file, the scheme is unknown. The files may be in an archive below the folder.
    const bool has_no_trace = has_old && (!is_there || has_stayed);
    const std::size_t depth = has_no_trace ? limits::log_search_depth : 0;
    for (const LogFile& file : folders_.files(scheme.folder(), std::max(depth, scheme.depth()))) {
      if (file.changed_ns >= since_ns && scheme.resembles(file.path)) consider(file);
    }
    if (has_old) std::ranges::for_each(folders_.files(folder_part(old->mark.path), 0), consider);
  }

  /// Returns where the newest rotated file of `name` is, or an empty text.
  [[nodiscard]] std::string last_rotated_path(const std::string& name) const {
    std::string out;
    for (const FollowedLog& log : followed_.logs) {
      const LogMark& mark = log.mark;
      if (mark.name == name && mark.path != mark.target) out = mark.path;
    }
    if (has_compressed_name(out)) out.resize(out.rfind('.'));
    return out;
  }

  /// Returns true if all of a file was written unwatched, after `since_ns` and before `present`.
  bool lies_between(const LogFile& file, std::uint64_t since_ns, const LogFile* present) const {
    if (!is_born_since(file, std::max(since_ns, followed_.searched_ns))) return false;
    return present == nullptr || file.changed_ns <= present->changed_ns ||
           file.identity.born_ns < present->identity.born_ns;
  }

  void warn_of_compressed(const LogFile& file) {
    // An earlier search has seen a file that has not changed since.
    const std::uint64_t time_ns = std::max(file.changed_ns, file.identity.born_ns);
    if (file.size == 0 || time_ns < followed_.searched_ns || !is_unknown(file)) return;
    if (!was_away() && has_original(file)) return;
    const Bytes head = head_of(file);
    const auto is_read = [&](const FollowedLog& log) {
      if (!log.is_open() || !log.begins_like(head)) return false;
      // The first lines may be the same in all files, so they suffice only for a watched rotation.
      return !was_away() ||
             (log.is_missing && unpacks_to(file, log.mark.size) && log.is_in(file).value_or(false));
    };
    if (std::ranges::any_of(followed_.logs, is_read)) return;
    warn(file.path + " is compressed, so its new lines are not imported; unpack it and import it");
  }

  /// Notes which logs have a successor, and forgets those that cannot get lines any more.
  void retire_logs() {
    std::size_t idle = 0;
    for (FollowedLog& log : followed_.logs) {
      const auto next = named_.find(log.mark.name);
      if (log.mark.is_current || log.left_at) continue;
      // While the next file is empty, the program that logs may still use the old one.
      if (next != named_.end() && next->second.size > 0) log.left_at = now_;
    }
    if (named_.empty()) return;  // the disk may be away
    for (auto log = followed_.logs.end(); log != followed_.logs.begin();) {
      --log;
      const bool is_wanted =
          !log->is_missing && (log->has_unread() || named_files_.contains(log->file.number));
      if (log->is_open() || is_wanted) continue;
      const bool is_over = log->mark.is_gone && !log->mark.is_current &&
                           (log->is_truncated || named_.contains(log->mark.name));
      if (!is_over && ++idle <= limits::logs_remembered) continue;
      if (log->is_truncated || !log->has_unread()) log->finish(out_.last_lines);
      log = followed_.logs.erase(log);
    }
  }

  FollowedLogs& followed_;
  Instant now_;
  std::uint64_t time_ns_ = file_time_ns();
  Folders folders_;
  std::map<std::string, LogFile> named_;  // the files behind the paths that match
  std::set<FileNumber> named_files_;
  std::vector<LogFile> compressed_;  // these may have lines of the logs
  std::map<FileNumber, FollowedLog*> known_;
  std::map<std::string, FollowedLog*> current_;  // by their names
  std::map<FileNumber, std::uint64_t> truncated_ids_;
  std::vector<FollowedLog*> changed_;  // the logs that may have been rotated since the last search
  std::set<const FollowedLog*> were_blank_;
  std::list<FollowedLog> added_;
  std::size_t open_ = 0;
  LogFindings out_;
};

}  // namespace

LogFindings search_logs(FollowedLogs& followed, Instant now) {
  return LogSearch(followed, now).run();
}

}  // namespace coterie::tool
