#pragma once

#include <iosfwd>
#include <string>
#include <string_view>

#include "base/error.h"
#include "bench/verify/judge/history.h"

/// A saved history has one JSON object on each line. See docs/guides/verify.md, "Saved histories".
namespace coterie::bench::verify {

void write_history(std::ostream& out, const History& history);
/// Returns an operation as a line of that file, without the line break.
[[nodiscard]] std::string json_of(const Operation& operation);

/// Returns `internal` for an unknown name. The checks do not depend on the code, so one of a later
/// release does no harm.
[[nodiscard]] ErrorCode error_named(std::string_view text);

/// Error: invalid_argument, which names the line that is wrong.
[[nodiscard]] Result<History> read_history(std::istream& in, const std::string& file_name);
[[nodiscard]] Result<History> read_history(const std::string& path);

}  // namespace coterie::bench::verify
