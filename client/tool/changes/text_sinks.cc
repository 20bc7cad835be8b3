#include "client/tool/changes/text_sinks.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>

#include "client/tool/changes/clocks.h"
#include "client/tool/changes/durable_files.h"
#include "client/tool/changes/event_text.h"
#include "client/tool/changes/limits.h"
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

class FolderSink final : public Sink {
 public:
  FolderSink(const FeedChoice& choice, FileDescriptor lock, std::int64_t last_number)
      : folder_(choice.target),
        part_(choice.part_name()),
        unfinished_(folder_ + "/.writing-" + part_),
        file_time_(choice.file_every_ms != 0 ? std::chrono::milliseconds(choice.file_every_ms)
                                             : limits::changes_file_time_default),
        lock_(std::move(lock)),
        last_number_(last_number) {
    ::unlink(unfinished_.c_str());  // no cursor has passed its events, so they come again
  }
  ~FolderSink() override { ::unlink(unfinished_.c_str()); }

  Result<void> write(const client::FeedPage& page, OwnPartitions own) override {
    text_.clear();
    for (const auto& event : page.events) append_json_line(text_, event, own);
    if (text_.empty()) return {};
    if (bytes_ == 0) {
      file_ = FileDescriptor(
          ::open(unfinished_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
      due_ = Steady::now() + file_time_;
    }
    if (file_.get() < 0 || !write_fully(file_.get(), text_)) return cannot("write " + unfinished_);
    bytes_ += text_.size();
    return {};
  }
  bool wants_flush() const override {
    return bytes_ == 0 || bytes_ >= limits::changes_file_bytes || Steady::now() >= due_;
  }
  Result<void> flush() override {
    if (bytes_ == 0) return {};
    last_number_ = std::max(last_number_ + 1, wall_clock_ms());  // the clock may go back
    std::string name = std::to_string(last_number_);
    name.insert(0, file_number_digits - std::min(file_number_digits, name.size()), '0');
    auto finished =
        sync_and_rename(file_.get(), unfinished_, folder_ + '/' + name + '-' + part_ + ".jsonl");
    if (finished) bytes_ = 0;
    return finished;
  }

 private:
  std::string folder_;
  std::string part_;
  std::string unfinished_;
  std::chrono::milliseconds file_time_;
  FileDescriptor lock_;
  std::int64_t last_number_;
  FileDescriptor file_;
  std::size_t bytes_ = 0;  // in the unfinished file
  Steady::time_point due_;
  std::string text_;
};

Result<std::int64_t> highest_file_number(const std::string& folder) {
  DIR* listing = ::opendir(folder.c_str());
  if (listing == nullptr) return cannot("read the folder " + folder);
  std::int64_t highest = 0;
  while (const dirent* entry = ::readdir(listing)) {
    const std::string_view name = entry->d_name;
    if (name.find('-') != file_number_digits || !name.ends_with(".jsonl")) continue;
    std::int64_t number = 0;
    std::from_chars(name.data(), name.data() + file_number_digits, number);
    highest = std::max(highest, number);
  }
  ::closedir(listing);
  return highest;
}

}  // namespace

Result<void> print_now(std::string_view text) {
  if (text.empty() ? !is_reader_gone() : write_fully(STDOUT_FILENO, text)) return {};
  if (!text.empty() && errno != EPIPE) return cannot("write to standard output");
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
  const auto highest = highest_file_number(folder);
  if (!highest) return std::unexpected(highest.error());
  return std::make_unique<FolderSink>(choice, *std::move(lock), *highest);
}

}  // namespace coterie::tool
