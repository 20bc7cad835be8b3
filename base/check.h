#pragma once

#include <source_location>

namespace coterie {

namespace detail {
[[noreturn]] void check_failed(const char* what, const std::source_location& where);
}

/// Asserts an internal invariant. Aborts the process if `holds` is false, even in release builds.
/// Do not use this to validate input from the network, a disk or a user; return an Error instead.
inline void check(bool holds, const char* what,
                  const std::source_location& where = std::source_location::current()) {
  if (!holds) [[unlikely]] {
    detail::check_failed(what, where);
  }
}

}  // namespace coterie
