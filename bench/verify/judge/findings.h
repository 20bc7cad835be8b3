#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "bench/verify/judge/history.h"

namespace coterie::bench::verify {

enum class Rule : std::uint8_t {
  lost,
  resurrected,
  invented,
  refused,
  twice,
  order,
  total,
  session,
  query,
  stale,
  exit
};
inline constexpr std::array<std::string_view, 11> rule_names{
    "lost",  "resurrected", "invented", "refused", "twice", "order",
    "total", "session",     "query",    "stale",   "exit"};

struct Violation {
  Rule rule = Rule::lost;
  std::string text{};
  Micros at = 0;  ///< when the violation showed
  /// The operations that show it, in the order of their starts. They point into the history.
  std::vector<const Operation*> operations{};
};

/// Collects the violations of one key. It keeps only the first of each rule, because all later
/// reads of the key usually repeat it.
class Findings {
 public:
  /// `operations` may have null pointers and duplicates.
  void add(Rule rule, std::string_view text, const std::vector<const Operation*>& operations) {
    if (std::ranges::count(violations_, rule, &Violation::rule) > 0) return;
    Violation found{.rule = rule, .text = std::string(text)};
    for (const Operation* each : operations) {
      if (each == nullptr || std::ranges::count(found.operations, each) > 0) continue;
      found.operations.push_back(each);
      found.at = std::max(found.at, each->start);
    }
    std::ranges::sort(found.operations, {}, &Operation::start);
    violations_.push_back(std::move(found));
  }

  /// Returns true if `read` may show the value of `write`, which is null if no client has written
  /// that value. Otherwise adds a violation.
  bool check_origin(const Operation& read, const Operation* write) {
    if (write == nullptr || write->action == Action::remove || write->start > read.end) {
      add(Rule::invented, "a read shows a value that no client had written", {write, &read});
      return false;
    }
    if (write->may_take_effect()) return true;
    add(Rule::refused, "a write was refused, but has taken effect", {write, &read});
    return false;
  }

  [[nodiscard]] std::vector<Violation> take() { return std::move(violations_); }

 private:
  std::vector<Violation> violations_;
};

}  // namespace coterie::bench::verify
