#include "tools/coterie/changes/text_sinks.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>

#include "tools/coterie/changes/durable_files.h"
#include "tools/coterie/changes/event_text.h"
#include "tools/coterie/changes/limits.h"
#include "tools/coterie/files/system_calls.h"
#include "tools/coterie/output.h"
#include "tools/wall_clock.h"

namespace coterie::tool {
namespace {

/// The name of a finished file begins with this many digits, the milliseconds since 1970.
constexpr std::size_t file_number_digits = 13;

class OutputSink final : public Sink {
 public:
  OutputSink(bool is_json, const Patience& patience) : is_json_(is_json), patience_(patience) {}

  Result<void> write(const client::FeedPage& page, OwnPartitions own) override {
    text_.clear();
    for (const auto& event : page.events) {
      (is_json_ ? append_json_line : append_plain_lines)(text_, event, own);
    }
    is_synced_ = is_synced_ && text_.empty();
    return print_now(text_, patience_);
  }
  bool wants_flush() const override { return true; }
  Result<void> flush() override {
    if (auto open = print_now({}, patience_); !open) return open;
    // Pipes and terminals cannot be synced.
    if (!is_synced_ && ::fdatasync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS) {
      auto failure = cannot("write to standard output");
      failure.error().reason = ErrorReason::output_failed;
      return failure;
    }
    is_synced_ = true;
    return {};
  }

 private:
  bool is_json_;
  Patience patience_;
  bool is_synced_ = true;
  std::string text_;
};

/// What earlier readers have left in a folder.
struct FolderPast {
  std::int64_t last_number = 0;
  /// True if a reader of this part, or of another number of parts, has written to the folder.
  bool has_predecessor = false;
};

/// If a new cursor follows an earlier reader, deletes may have been missed in between. The sink
/// then writes the first read between the markers of a gap. A file in the folder keeps the last
/// pass, so the sink can tell a new cursor from one that goes on.
class FolderSink final : public Sink {
 public:
  FolderSink(const FeedChoice& choice, FileDescriptor lock, FolderPast past, CursorFile pass_file,
             const Patience& patience)
      : folder_(choice.target),
        part_(choice.part_name()),
        unfinished_(folder_ + "/.writing-" + part_),
        file_time_(choice.file_every_ms != 0 ? std::chrono::milliseconds(choice.file_every_ms)
                                             : limits::changes_file_time_default),
        lock_(std::move(lock)),
        last_number_(past.last_number),
        marks_new_cursor_(past.has_predecessor && !choice.from_now),
        pass_file_(std::move(pass_file)),
        pass_(pass_file_.cursor()),
        outage_("the folder " + folder_, patience) {
    ::unlink(unfinished_.c_str());  // no cursor has passed its events, so they come again
  }
  ~FolderSink() override { ::unlink(unfinished_.c_str()); }

  Result<void> write(const client::FeedPage& page, OwnPartitions own) override {
    text_.clear();
    note_pass(page, own);
    for (const auto& event : page.events) {
      if (event.kind == Kind::complete && pass_.ends_with(marked)) {
        append_json_line(text_, {.kind = Kind::complete, .ends_gap = true}, own);
      } else {
        append_json_line(text_, event, own);
      }
    }
    if (text_.empty()) return {};
    return outage_.outlast([this] { return as_passing(append()); });
  }
  bool wants_flush() const override {
    return bytes_ == 0 || bytes_ >= limits::changes_file_bytes || SystemClock().now() >= due_;
  }
  Result<void> flush() override {
    if (bytes_ > 0) {
      if (auto finished = finish_file(); !finished) return finished;
    }
    return outage_.outlast([this] { return as_passing(pass_file_.save(pass_)); });
  }

 private:
  using Kind = client::FeedEvent::Kind;
  static constexpr const char* marked = "gap";

  /// Moves `text_` into the unfinished file, as far as it fits.
  Result<void> append() {
    if (!file_.is_open()) {
      due_ = SystemClock().now() + file_time_;
      file_ = FileDescriptor(
          ::open(unfinished_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
    }
    const std::size_t written = file_.is_open() ? write_until_error(file_.get(), text_) : 0;
    bytes_ += written;
    if (!text_.erase(0, written).empty()) return cannot("write " + unfinished_);
    return {};
  }

  Result<void> finish_file() {
    // After a failed sync, the system may have dropped the bytes. So it must not be repeated.
    if (::fsync(file_.get()) != 0) return cannot("write " + unfinished_);
    last_number_ = std::max(last_number_ + 1, wall_clock_ms());  // the clock may go back
    std::string name = std::to_string(last_number_);
    name.insert(0, file_number_digits - std::min(file_number_digits, name.size()), '0');
    name = folder_ + '/' + name + '-' + part_ + ".jsonl";
    auto renamed = outage_.outlast([&]() -> Result<void> {
      struct stat status {};
      if (::fstat(file_.get(), &status) == 0 && status.st_nlink == 0) {
        return fail(ErrorCode::io,
                    unfinished_ + " was removed; the next run writes its events again");
      }
      if (std::rename(unfinished_.c_str(), name.c_str()) == 0) return {};
      return as_passing(cannot("create " + name));
    });
    if (!renamed) return renamed;
    file_ = FileDescriptor();
    bytes_ = 0;
    return outage_.outlast([&name] { return as_passing(sync_folder_of(name)); });
  }

  void note_pass(const client::FeedPage& page, OwnPartitions own) {
    const std::string pass = std::to_string(page.pass) + ' ';
    // Only the first page of a reader can belong to a new cursor, and then it has no events.
    const bool may_be_new = std::exchange(marks_new_cursor_, false) && page.events.empty();
    if (pass_.starts_with(pass)) return;
    pass_ = pass;
    if (!may_be_new) return;
    pass_ += marked;
    append_json_line(text_, {.kind = Kind::gap, .cause = "the reader has a new cursor"}, own);
  }

  std::string folder_;
  std::string part_;
  std::string unfinished_;
  std::chrono::milliseconds file_time_;
  FileDescriptor lock_;
  std::int64_t last_number_;
  bool marks_new_cursor_;
  CursorFile pass_file_;
  Bytes pass_;  // the number and a blank, and then `marked` if this sink has begun a gap
  Outage outage_;
  FileDescriptor file_;
  std::size_t bytes_ = 0;  // in the unfinished file
  Instant due_;
  std::string text_;
};

Result<FolderPast> past_of_folder(const FeedChoice& choice) {
  DIR* listing = ::opendir(choice.target.c_str());
  if (listing == nullptr) return cannot("read the folder " + choice.target);
  FolderPast out;
  while (const dirent* entry = ::readdir(listing)) {
    const std::string_view name = entry->d_name;
    if (name.find('-') == file_number_digits && name.ends_with(".jsonl")) {
      std::int64_t number = 0;
      std::from_chars(name.data(), name.data() + file_number_digits, number);
      out.last_number = std::max(out.last_number, number);
    } else if (!name.starts_with(".pass-") || name.rfind('.') != 0) {
      continue;
    }
    std::string_view part = name.substr(name.find('-') + 1);
    part = part.substr(0, part.find('.'));
    out.has_predecessor = out.has_predecessor || part == choice.part_name() ||
                          !part.ends_with("of" + std::to_string(choice.parts));
  }
  ::closedir(listing);
  return out;
}

}  // namespace

std::unique_ptr<Sink> open_output_sink(bool is_json, const Patience& patience) {
  return std::make_unique<OutputSink>(is_json, patience);
}

Result<std::unique_ptr<Sink>> open_folder_sink(const FeedChoice& choice, const Patience& patience) {
  const std::string& folder = choice.target;
  for (std::size_t end = 0; end != std::string::npos;) {
    end = folder.find('/', end + 1);
    if (::mkdir(folder.substr(0, end).c_str(), 0777) != 0 && errno != EEXIST) {
      return cannot("create the folder " + folder);
    }
  }
  auto lock = lock_for_reader(folder + "/.lock", "the folder " + folder, choice.part_name());
  if (!lock) return std::unexpected(lock.error());
  const auto past = past_of_folder(choice);
  if (!past) return std::unexpected(past.error());
  const std::string pass_path = folder + "/.pass-" + choice.part_name();
  auto pass_file = CursorFile::open(pass_path);
  if (!pass_file && pass_file.error().code == ErrorCode::corrupt) {
    return fail(ErrorCode::io, pass_path + " is damaged; remove it and the cursor to begin again");
  }
  if (!pass_file) return std::unexpected(pass_file.error());
  return std::make_unique<FolderSink>(choice, *std::move(lock), *past, *std::move(pass_file),
                                      patience);
}

}  // namespace coterie::tool
