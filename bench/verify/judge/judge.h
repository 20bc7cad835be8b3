#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "bench/verify/judge/figures.h"
#include "bench/verify/judge/findings.h"
#include "bench/verify/judge/history.h"

namespace coterie::bench::verify {

/// A part can be judged if this many of its reads, and this many of its writes, have succeeded.
inline constexpr std::uint64_t successes_least = 10;
/// Further violations of one rule in one part are only counted.
inline constexpr std::size_t examples_per_rule = 3;

/// The worse result has the higher number.
enum class Conclusion : std::uint8_t { passed, inconclusive, violated };
inline constexpr std::array<std::string_view, 3> conclusion_names{"passed", "inconclusive",
                                                                  "violated"};

/// Counts the requests that were answered without an error, including the final reads.
struct RequestCounts {
  std::array<std::uint64_t, route_names.size()> by_route{};
  std::array<std::uint64_t, action_names.size()> by_action{};
  std::uint64_t deletes_without_context = 0;

  [[nodiscard]] std::uint64_t of(Route route) const {
    return by_route[static_cast<std::size_t>(route)];
  }
  [[nodiscard]] std::uint64_t of(Action action) const {
    return by_action[static_cast<std::size_t>(action)];
  }
  [[nodiscard]] std::uint64_t over_http() const {
    return of(Route::http) + of(Route::http_owner) + of(Route::http_other);
  }
  void add(const Operation& operation) {
    if (operation.has_error() || operation.action == Action::result) return;
    ++by_route[static_cast<std::size_t>(operation.route)];
    ++by_action[static_cast<std::size_t>(operation.action)];
    if (operation.action == Action::remove && operation.lacks_context) ++deletes_without_context;
  }
};

struct PartVerdict {
  Conclusion conclusion = Conclusion::passed;
  std::uint64_t reads = 0;  ///< those that have succeeded, with ranges and queries
  std::uint64_t writes = 0;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;
  std::uint64_t violations = 0;  ///< each rule counts once for a key
  std::uint64_t stale_reads = 0;
  Spread stale_age{};
  RequestCounts requests{};
  PropertyCounts properties{};
};

struct Verdict {
  Conclusion conclusion = Conclusion::passed;
  std::vector<PartVerdict> parts{};
  std::uint64_t violations = 0;
  std::vector<Violation> examples{};  ///< in the order of time
  std::vector<std::string> doubts{};  ///< why the run cannot pass, even without a violation
  Pauses pauses{};
  Timeline timeline{};
  RequestCounts requests{};  ///< of all parts
  PropertyCounts properties{};
};

/// Checks a history. The verdict points into it. Error: invalid_argument if no run can have made
/// this history, for example because two writes of a key have the same value.
[[nodiscard]] Result<Verdict> judge(const History& history);

}  // namespace coterie::bench::verify
