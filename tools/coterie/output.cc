#include "tools/coterie/output.h"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>

#include "base/env/posix/system.h"
#include "tools/coterie/files/system_calls.h"

namespace coterie::tool {
namespace {

/// The reader of a pipe counts as stalled after this time. It also has this long after a signal.
constexpr std::chrono::milliseconds pipe_reader_time{3000};

/// Removes the unfinished line at the end of `written`, if standard output is a regular file that
/// ends with these bytes. Otherwise the next run would append its first event to that line.
/// Returns false if the line stays.
bool cut_unfinished_line(std::string_view written) {
  const auto unfinished = static_cast<off_t>(written.size() - (written.rfind('\n') + 1));
  const off_t end = ::lseek(STDOUT_FILENO, 0, SEEK_CUR);
  struct stat status {};
  if (::fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode) && status.st_size == end &&
      ::ftruncate(STDOUT_FILENO, end - unfinished) == 0) {
    ::lseek(STDOUT_FILENO, end - unfinished, SEEK_SET);
    return true;
  }
  return false;
}

Result<void> print_to_file(std::string_view text, const Patience& patience) {
  return Outage("standard output", patience).outlast([&text]() -> Result<void> {
    const std::string_view written = text.substr(0, write_until_error(STDOUT_FILENO, text));
    if (written.size() == text.size()) return {};
    auto error = cannot("write to standard output");
    text.remove_prefix(cut_unfinished_line(written) ? written.rfind('\n') + 1 : written.size());
    return error;
  });
}

}  // namespace

/// Writes only as much at a time as a pipe takes without blocking, and whole lines if they fit.
Result<void> write_to_pipe(int pipe, const std::string& name, std::string_view text,
                           const Patience& patience) {
  Outage outage(name, patience);
  Instant due = SystemClock().now() + pipe_reader_time;
  while (!text.empty()) {
    pollfd output{.fd = pipe, .events = POLLOUT, .revents = 0};
    if (::poll(&output, 1, outage_retry_pause.count()) == 1) {
      std::string_view piece = text.substr(0, PIPE_BUF);
      if (piece.contains('\n')) piece = piece.substr(0, piece.rfind('\n') + 1);
      const ssize_t written = ::write(pipe, piece.data(), piece.size());
      if (written >= 0) {
        text.remove_prefix(static_cast<std::size_t>(written));
        if (!patience.is_interrupted()) due = SystemClock().now() + pipe_reader_time;
      } else if (errno == EPIPE && pipe == STDOUT_FILENO) {
        return fail(ErrorCode::closed, "standard output is closed");
      } else if (errno != EINTR && errno != EAGAIN) {
        return std::unexpected(system_error(ErrorCode::io, "cannot write to " + name));
      }
    }
    if (text.empty() || SystemClock().now() < due) continue;
    if (!patience.follows() && !patience.is_interrupted()) continue;
    if (auto waits = outage.failed("its reader does not take the lines"); !waits) return waits;
  }
  outage.end();
  return {};
}

Result<void> print_now(std::string_view text, const Patience& patience) {
  if (is_reader_gone()) return fail(ErrorCode::closed, "standard output is closed");
  auto printed = is_regular_file(STDOUT_FILENO)
                     ? print_to_file(text, patience)
                     : write_to_pipe(STDOUT_FILENO, "standard output", text, patience);
  if (!printed) printed.error().reason = ErrorReason::output_failed;
  return printed;
}

void tell(const std::string& text) {
  std::fprintf(stderr, "coterie: %s\n", text.c_str());
}

bool is_reader_gone() {
  pollfd output{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
  return ::poll(&output, 1, 0) == 1 && (output.revents & POLLERR) != 0;
}

Exit finish_output(Exit exit) {
  const bool is_flushed = std::fflush(stdout) == 0;
  if (is_flushed && std::ferror(stdout) == 0) return exit;
  if (is_reader_gone()) {
    std::signal(SIGPIPE, SIG_DFL);
    std::raise(SIGPIPE);
  }
  if (exit != Exit::success) return exit;
  if (is_flushed) {
    std::fputs("coterie: not all of the output could be written to standard output\n", stderr);
  } else {
    std::perror("coterie: standard output");
  }
  return Exit::failed;
}

}  // namespace coterie::tool
