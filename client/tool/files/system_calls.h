#pragma once

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie::tool {

/// Returns an error for the failed system call that has set errno: "<what>: <cause>".
[[nodiscard]] inline Error system_error(ErrorCode code, const std::string& what) {
  return {.code = code, .message = what + ": " + std::strerror(errno)};
}

/// Returns the error `io` for such a call: "cannot <what>: <cause>".
[[nodiscard]] inline std::unexpected<Error> cannot(const std::string& what) {
  return std::unexpected(system_error(ErrorCode::io, "cannot " + what));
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
