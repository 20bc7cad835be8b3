#include "client/tool/changes/text_sinks.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>

#include "client/tool/changes/durable_files.h"
#include "client/tool/changes/event_text.h"
#include "client/tool/changes/limits.h"
#include "client/tool/changes/wall_clock.h"
#include "client/tool/files/system_calls.h"
#include "client/tool/output.h"

namespace coterie::tool {
namespace {

/// The name of a finished file begins with this many digits, the milliseconds since 1970.
constexpr std::size_t file_number_digits = 13;

class OutputSink final : public Sink {
 public:
  explicit OutputSink(bool is_json) : is_json_(is_json) {}

  Result<void> write(const client::FeedPage& page, OwnPartitions own) override {
    text_.clear();
    for (const auto& event : page.events) {
      (is_json_ ? append_json_line : append_plain_lines)(text_, event, own);
    }
    is_synced_ = is_synced_ && text_.empty();
    return print_now(text_);
  }
  bool wants_flush() const override { return true; }
  Result<void> flush() override {
    if (auto open = print_now({}); !open) return open;
    // Pipes and terminals cannot be synced.
    if (!is_synced_ && ::fdatasync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS) {
      return cannot("write to standard output");
    }
    is_synced_ = true;
    return {};
  }

 private:
  bool is_json_;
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
  FolderSink(const FeedChoice& choice, FileDescriptor lock, FolderPast past, CursorFile pass_file)
      : folder_(choice.target),
        part_(choice.part_name()),
        unfinished_(folder_ + "/.writing-" + part_),
        file_time_(choice.file_every_ms != 0 ? std::chrono::milliseconds(choice.file_every_ms)
                                             : limits::changes_file_time_default),
        lock_(std::move(lock)),
        last_number_(past.last_number),
        marks_new_cursor_(past.has_predecessor && !choice.from_now),
        pass_file_(std::move(pass_file)),
        pass_(pass_file_.cursor()) {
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
    if (bytes_ == 0) {
      file_ = FileDescriptor(
          ::open(unfinished_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
      due_ = SystemClock().now() + file_time_;
    }
    if (file_.get() < 0 || !write_fully(file_.get(), text_)) return cannot("write " + unfinished_);
    bytes_ += text_.size();
    return {};
  }
  bool wants_flush() const override {
    return bytes_ == 0 || bytes_ >= limits::changes_file_bytes || SystemClock().now() >= due_;
  }
  Result<void> flush() override {
    if (bytes_ == 0) return pass_file_.save(pass_);
    last_number_ = std::max(last_number_ + 1, wall_clock_ms());  // the clock may go back
    std::string name = std::to_string(last_number_);
    name.insert(0, file_number_digits - std::min(file_number_digits, name.size()), '0');
    auto finished =
        sync_and_rename(file_.get(), unfinished_, folder_ + '/' + name + '-' + part_ + ".jsonl");
    if (!finished) return finished;
    bytes_ = 0;
    return pass_file_.save(pass_);
  }

 private:
  using Kind = client::FeedEvent::Kind;
  static constexpr const char* marked = "gap";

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

/// Removes the unfinished line at the end of `written`, if standard output is a regular file that
/// ends with these bytes. Otherwise the next run would append its first event to that line.
void cut_unfinished_line(std::string_view written) {
  const auto unfinished = static_cast<off_t>(written.size() - (written.rfind('\n') + 1));
  const off_t end = ::lseek(STDOUT_FILENO, 0, SEEK_CUR);
  struct stat status {};
  if (::fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode) && status.st_size == end &&
      ::ftruncate(STDOUT_FILENO, end - unfinished) == 0) {
    ::lseek(STDOUT_FILENO, end - unfinished, SEEK_SET);
  }
}

}  // namespace

Result<void> print_now(std::string_view text) {
  const std::size_t written = write_until_error(STDOUT_FILENO, text);
  if (text.empty() ? !is_reader_gone() : written == text.size()) return {};
  if (!text.empty() && errno != EPIPE) {
    auto error = cannot("write to standard output");
    cut_unfinished_line(text.substr(0, written));
    return error;
  }
  return fail(ErrorCode::closed, "standard output is closed");
}

std::unique_ptr<Sink> open_output_sink(bool is_json) {
  return std::make_unique<OutputSink>(is_json);
}

Result<std::unique_ptr<Sink>> open_folder_sink(const FeedChoice& choice) {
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
  return std::make_unique<FolderSink>(choice, *std::move(lock), *past, *std::move(pass_file));
}

}  // namespace coterie::tool
