#pragma once

#include <cerrno>

namespace coterie {

/// Returns true if `number` is the system's error for a lack of file descriptors. Files report it
/// as `read_only`, like a full disk: nothing has changed, and a later attempt may succeed.
[[nodiscard]] inline bool lacks_descriptors(int number) {
  return number == EMFILE || number == ENFILE;
}

/// The end of the message for that error.
inline constexpr const char* descriptor_advice =
    "; it is file descriptors that are short, not disk space: close connections, or raise the "
    "limit (ulimit -n)";

}  // namespace coterie
