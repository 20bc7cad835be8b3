#pragma once

#include <string>

#include "bench/verify/judge/judge.h"

namespace coterie::bench::verify {

[[nodiscard]] std::string text_of(const History& history, const Verdict& verdict);
[[nodiscard]] std::string json_of(const History& history, const Verdict& verdict);
/// Returns a page that needs no other file. It has the text's tables, and a time line.
[[nodiscard]] std::string html_of(const History& history, const Verdict& verdict);

/// Returns an SVG picture of the faults, violations, latencies and errors on one time line.
[[nodiscard]] std::string timeline_svg(const History& history, const Verdict& verdict);

}  // namespace coterie::bench::verify
