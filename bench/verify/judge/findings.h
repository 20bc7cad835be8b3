#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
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
  exit,
  repeated,
  undeleted,
  range
};
inline constexpr std::array<std::string_view, 14> rule_names{
    "lost",    "resurrected", "invented", "refused", "twice",    "order",     "total",
    "session", "query",       "stale",    "exit",    "repeated", "undeleted", "range"};

/// What a run can check. A check counts each read that could have shown a violation of a property.
enum class Property : std::uint8_t {
  kept,
  one_effect,
  unanswered_put,
  delete_without_context,
  range_delete,
  delete_quorum,
  later_delete_wins,
  linearizable,
  transactions,
  sessions,
  queries
};
struct PropertyText {
  std::string_view name;
  std::string_view promise;
};
/// In the order of Property.
inline constexpr std::array<PropertyText, 11> property_texts{{
    {"kept", "an acknowledged write is kept"},
    {"one_effect", "a replaced value stays away, and an amount counts once"},
    {"unanswered_put", "a value that was deleted before its put had an answer stays away"},
    {"delete_without_context", "a delete without a context removes the earlier values"},
    {"range_delete", "a range delete removes the earlier values"},
    {"delete_quorum", "each owner holds a delete with W = all"},
    {"later_delete_wins", "under last write wins, a delete beats an earlier put with W = 1"},
    {"linearizable", "the operations of a linearizable key have one order"},
    {"transactions", "a snapshot shows whole transactions"},
    {"sessions", "a session reads its own writes, and never backwards"},
    {"queries", "a query finds the records that match"},
}};
using PropertyCounts = std::array<std::uint64_t, property_texts.size()>;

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
    if (write == nullptr || write->is_delete() || write->start > read.end) {
      add(Rule::invented, "a read shows a value that no client had written", {write, &read});
      return false;
    }
    if (write->may_take_effect()) return true;
    add(Rule::refused, "a write was refused, but has taken effect", {write, &read});
    return false;
  }

  /// Notes that one more read has put the property to the test.
  void count(Property property) { ++counts_[static_cast<std::size_t>(property)]; }

  [[nodiscard]] const PropertyCounts& counts() const { return counts_; }
  [[nodiscard]] std::vector<Violation> take() { return std::move(violations_); }

 private:
  std::vector<Violation> violations_;
  PropertyCounts counts_{};
};

}  // namespace coterie::bench::verify
