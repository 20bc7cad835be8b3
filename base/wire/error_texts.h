#pragma once

#include <string_view>

#include "base/error.h"

/// Nodes and clients up to release 0.3 know no ErrorReason, and recognize some errors by the first
/// words of the message. A stored outcome of a register has no reason either. So these words never
/// change, and only this file knows them.
namespace coterie::wire {

/// Returns the error for a reason that has fixed words: its code, the words, and then `details`.
[[nodiscard]] Error error_with(ErrorReason reason, std::string_view details = {});
/// Returns the `details` of such an error.
[[nodiscard]] std::string_view details_of(const Error& error);
/// Returns the reason of an error that was received or stored without one.
[[nodiscard]] ErrorReason reason_in_text(ErrorCode code, std::string_view message);

}  // namespace coterie::wire
