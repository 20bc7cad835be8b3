#pragma once

#include "base/error.h"

namespace coterie::tool {

/// The exit codes of `coterie`. --help lists them.
enum class Exit : int {
  success = 0,
  failed = 1,     // the request was refused, a condition did not hold, or compare found differences
  usage = 2,      // the command line, a file or an option is wrong
  not_found = 3,  // the key has no value
  unknown = 4,    // a write may or may not have been executed
  unavailable = 5,  // no node could be reached in time; nothing was executed
};

inline constexpr const char* exit_codes_help =
    "Exit codes: 0 done; 1 failed, a condition did not hold, or compare found differences; 2 the "
    "command line or the input "
    "is "
    "wrong; 3 the key has no value; 4 the outcome of a write is unknown; 5 no node answered in "
    "time "
    "(nothing was executed; try again).";

[[nodiscard]] inline Exit exit_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::too_large:
    case ErrorCode::wrong_context:
    case ErrorCode::unknown_bucket:
      return Exit::usage;
    case ErrorCode::not_found:
      return Exit::not_found;
    case ErrorCode::unknown_outcome:
      return Exit::unknown;
    case ErrorCode::unavailable:
    case ErrorCode::overloaded:
    case ErrorCode::expired:
      return Exit::unavailable;
    default:
      return Exit::failed;
  }
}

}  // namespace coterie::tool
