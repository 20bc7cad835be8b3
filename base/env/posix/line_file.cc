#include "base/env/posix/line_file.h"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <cstddef>
#include <deque>
#include <mutex>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "base/limits/disk_limits.h"

namespace coterie {

struct LineFile::Shared {
  [[nodiscard]] Result<void> open_file();
  [[nodiscard]] bool write_line(std::string_view line) const;
  void write_oldest(std::unique_lock<std::mutex>& lock);
  void serve();
  template <class Callback, class Argument>
  void tell(const Callback& callback, const Argument& argument) {
    const std::scoped_lock lock(callbacks_mutex);
    if (callback && !is_abandoned) callback(argument);
  }

  Options options;
  FileDescriptor file;  // only the file's thread uses it

  std::mutex callbacks_mutex;
  bool is_abandoned = false;

  std::mutex mutex;  // guards the rest
  std::condition_variable has_work;
  std::condition_variable has_progress;
  std::deque<std::string> lines;
  std::size_t bytes = 0;
  std::uint64_t appended = 0;
  std::uint64_t written = 0;
  std::uint64_t dropped = 0;
  bool is_behind = false;  // a wait has timed out, and the file has not caught up since
  bool wants_reopen = false;
  bool is_closing = false;
  bool has_ended = false;
};

Result<void> LineFile::Shared::open_file() {
  if (options.path.empty()) return {};
  const int opened =
      ::open(options.path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | options.flags,
             options.mode);
  if (opened < 0) {
    const std::string why = std::generic_category().message(errno);
    return fail(ErrorCode::io, "cannot open " + options.path + ": " + why);
  }
  file = FileDescriptor(opened);
  return {};
}

bool LineFile::Shared::write_line(std::string_view line) const {
  while (!line.empty()) {
    const ssize_t put =
        ::write(file.is_open() ? file.get() : STDERR_FILENO, line.data(), line.size());
    if (put < 0 && errno == EINTR) continue;
    if (put <= 0) return false;
    line.remove_prefix(static_cast<std::size_t>(put));
  }
  return true;
}

void LineFile::Shared::write_oldest(std::unique_lock<std::mutex>& lock) {
  const std::string line = std::move(lines.front());
  lines.pop_front();
  lock.unlock();
  if (!write_line(line)) tell(options.on_unwritten, line);
  lock.lock();
  bytes -= line.size();
  ++written;
  has_progress.notify_all();
}

void LineFile::Shared::serve() {
  name_thread("log");
  std::unique_lock lock(mutex);
  while (true) {
    if (std::exchange(wants_reopen, false)) {
      lock.unlock();
      if (const auto opened = open_file(); !opened) tell(options.on_reopen_error, opened.error());
      lock.lock();
    } else if (!lines.empty()) {
      write_oldest(lock);
    } else if (const std::uint64_t count = std::exchange(dropped, 0); count > 0) {
      lock.unlock();
      tell(options.on_dropped, count);
      lock.lock();
    } else if (is_closing) {
      break;
    } else {
      is_behind = false;
      has_work.wait(lock);
    }
  }
  has_ended = true;
  has_progress.notify_all();
}

Result<std::unique_ptr<LineFile>> LineFile::open(Options options) {
  auto shared = std::make_shared<Shared>();
  shared->options = std::move(options);
  if (auto opened = shared->open_file(); !opened) return std::unexpected(std::move(opened).error());
  return std::unique_ptr<LineFile>(new LineFile(std::move(shared)));
}

LineFile::LineFile(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {
  // The thread must not get a signal that the program will later wait for, such as SIGTERM.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &before);
  thread_ = std::thread([state = shared_] { state->serve(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void LineFile::close() {
  if (!thread_.joinable()) return;
  std::unique_lock lock(shared_->mutex);
  shared_->is_closing = true;
  shared_->has_work.notify_one();
  const bool has_ended = shared_->has_progress.wait_for(lock, limits::last_lines_timeout,
                                                        [this] { return shared_->has_ended; });
  lock.unlock();
  if (has_ended) {
    thread_.join();
    return;
  }
  const std::scoped_lock callbacks(shared_->callbacks_mutex);
  shared_->is_abandoned = true;
  thread_.detach();
}

bool LineFile::append(std::string line) {
  Shared& shared = *shared_;
  std::unique_lock lock(shared.mutex);
  if (shared.bytes >= limits::waiting_line_bytes) {
    ++shared.dropped;
    return false;
  }
  shared.bytes += line.size();
  shared.lines.push_back(std::move(line));
  const std::uint64_t number = ++shared.appended;
  shared.has_work.notify_one();
  if (shared.is_behind) return true;
  if (!shared.has_progress.wait_for(lock, limits::line_timeout,
                                    [&] { return shared.written >= number; })) {
    shared.is_behind = true;
  }
  return true;
}

void LineFile::reopen() {
  const std::scoped_lock lock(shared_->mutex);
  shared_->wants_reopen = true;
  shared_->has_work.notify_one();
}

}  // namespace coterie
