#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "node/coordinator/common/asked_quorum.h"

/// The errors with which a put fails.
namespace coterie::coordinator::put_errors {

inline constexpr std::uint32_t hints_full_retry_ms = 1000;

[[nodiscard]] inline Error unavailable(Needed w, const Placement& placement, const Owners& owners) {
  if (placement.are_hints_full) {
    return {
        .code = ErrorCode::hints_full,
        .message =
            "owners are away, and the fallbacks have no room for more hints; nothing was executed",
        .retry_after_ms = hints_full_retry_ms};
  }
  std::string needed = needed_in_words("W", w.of_old, w.sites);
  if (owners.is_resizing() && w.sites == SiteQuorum::none)
    needed += " of the old and " + std::to_string(w.of_new) + " of the new";
  return {.code = ErrorCode::unavailable,
          .message =
              in_reach_in_words(placement, owners) + ", but " + needed + "; nothing was executed",
          .retry_after_ms = unavailable_retry_ms};
}

/// Converts an error from the local copy into one that tells the client that the put was not
/// executed. Error codes such as `io` and `closed` would wrongly imply that the outcome is unknown.
[[nodiscard]] inline Error not_executed(Error error) {
  if (executed(error.code) == Executed::no) return error;
  return {.code = ErrorCode::unavailable,
          .message = "this node cannot store the write (" + error.message +
                     "); nothing was executed; ask another owner",
          .retry_after_ms = unavailable_retry_ms};
}

[[nodiscard]] inline Error unknown(std::string_view why) {
  return {.code = ErrorCode::unknown_outcome,
          .message = "the write may or may not have been executed: " + std::string(why) +
                     "; try again with the same request id, or read the key"};
}

/// No horizon accounts for a write that lies only in the hints of fallbacks.
[[nodiscard]] inline Error session_needs_owner() {
  return {.code = ErrorCode::unavailable,
          .message =
              "no owner of the key can be reached, and the write of a session needs one; nothing "
              "was executed",
          .retry_after_ms = unavailable_retry_ms};
}

}  // namespace coterie::coordinator::put_errors
