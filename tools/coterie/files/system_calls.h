#pragma once

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "base/error.h"

namespace coterie::tool {

/// Returns an error for the failed system call that has set errno: "<what>: <cause>".
[[nodiscard]] inline Error system_error(ErrorCode code, const std::string& what) {
  return {.code = code, .message = what + ": " + std::strerror(errno)};
}

/// The `retry_after_ms` of an error `io` that may pass.
inline constexpr std::uint32_t file_retry_ms = 500;

/// Returns true if an errno tells of a lack of room or of a failing disk, and not of a wrong path.
[[nodiscard]] inline bool is_passing_errno(int number) {
  return number == ENOSPC || number == EDQUOT || number == EFBIG || number == EMFILE ||
         number == ENFILE || number == ENOMEM || number == EIO || number == ESTALE ||
         number == ENOTCONN || number == ETIMEDOUT;
}

/// Returns the error `io` for the failed system call: "cannot <what>: <cause>".
[[nodiscard]] inline std::unexpected<Error> cannot(const std::string& what) {
  const bool may_pass = is_passing_errno(errno);
  Error error = system_error(ErrorCode::io, "cannot " + what);
  if (may_pass) error.retry_after_ms = file_retry_ms;
  return std::unexpected(std::move(error));
}

/// Marks any error `io` as passing. Use it for a path that has worked before: if its folder or a
/// permission is missing now, that is no mistake in the command line.
[[nodiscard]] inline Result<void> as_passing(Result<void> outcome) {
  if (!outcome && outcome.error().code == ErrorCode::io) {
    outcome.error().retry_after_ms = file_retry_ms;
  }
  return outcome;
}

[[nodiscard]] inline bool is_regular_file(int descriptor) {
  struct stat status {};
  return ::fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode);
}

/// Writes bytes, and waits for as long as a pipe is full. Returns how many it has written. If those
/// are not all, errno has the cause.
[[nodiscard]] inline std::size_t write_until_error(int descriptor, std::string_view bytes) {
  std::size_t done = 0;
  while (done < bytes.size()) {
    const ssize_t written = ::write(descriptor, bytes.data() + done, bytes.size() - done);
    if (written >= 0) {
      done += static_cast<std::size_t>(written);
    } else if (errno == EAGAIN) {
      pollfd output{.fd = descriptor, .events = POLLOUT, .revents = 0};
      ::poll(&output, 1, -1);
    } else if (errno != EINTR) {
      break;
    }
  }
  return done;
}

/// Writes all bytes. Returns false and sets errno if that fails.
[[nodiscard]] inline bool write_fully(int descriptor, std::string_view bytes) {
  return write_until_error(descriptor, bytes) == bytes.size();
}

}  // namespace coterie::tool
