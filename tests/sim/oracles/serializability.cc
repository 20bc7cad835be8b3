#include "tests/sim/oracles/serializability.h"

#include <algorithm>
#include <set>

namespace coterie::sim {
namespace {

/// For each transaction, those that must come after it.
using Successors = std::vector<std::vector<std::size_t>>;

/// Checks one transaction against the final lists, and adds the order that its results show.
std::string place_in_lists(std::size_t number, const ListTransaction& each,
                           const std::map<Bytes, Bytes>& lists,
                           const std::map<Bytes, std::vector<std::size_t>>& orders,
                           Successors& after) {
  std::set<std::ptrdiff_t> counts;
  for (const auto& use : each.uses) {
    const auto& order = orders.at(use.key);
    const auto count = std::ranges::count(order, number);
    if (use.appends) counts.insert(count);
    if (count > (use.appends ? 1 : 0)) return "has changed " + use.key + " too often";
    if (!use.seen) continue;
    const bool shows_own = !use.appends || ("," + *use.seen).ends_with("," + list_element(number));
    if (!shows_own || !lists.at(use.key).starts_with(*use.seen)) {
      return "has seen a list of " + use.key + " that did not last: " + *use.seen;
    }
    if (use.appends) continue;
    const auto length = static_cast<std::size_t>(std::ranges::count(*use.seen, ','));
    if (length > 0) after.at(order[length - 1]).push_back(number);
    if (length < order.size()) after[number].push_back(order[length]);
  }
  if (counts.size() > 1) return "has changed only some of its keys";
  return each.is_refused && counts.contains(1) ? "was refused, but has taken effect" : "";
}

/// Takes one transaction after the other, each as soon as all that must come before it are taken.
/// Returns the first that is left over.
std::optional<std::size_t> first_in_cycle(const std::vector<ListTransaction>& history,
                                          const Successors& after) {
  std::vector<std::size_t> before(history.size());
  for (const auto& later : after) {
    for (const std::size_t each : later) ++before.at(each);
  }
  std::set<std::pair<std::uint64_t, std::size_t>> free;  // by begin
  std::set<std::pair<std::uint64_t, std::size_t>> left;  // by end
  for (std::size_t i = 0; i < history.size(); ++i) {
    if (before[i] == 0) free.emplace(history[i].begin, i);
    left.emplace(history[i].end, i);
  }
  while (!free.empty() && free.begin()->first <= left.begin()->first) {
    const std::size_t next = free.extract(free.begin()).value().second;
    left.erase({history[next].end, next});
    for (const std::size_t each : after[next]) {
      if (--before[each] == 0) free.emplace(history[each].begin, each);
    }
  }
  return left.empty() ? std::nullopt : std::optional(left.begin()->second);
}

}  // namespace

std::vector<std::size_t> elements_of_list(BytesView list) {
  std::vector<std::size_t> out;
  std::size_t number = 0;
  for (const char each : list) {
    if (each == ',') out.push_back(number);
    number = each == ',' ? 0 : 10 * number + static_cast<std::size_t>(each - '0');
  }
  return out;
}

std::string judge_lists(const std::vector<ListTransaction>& history,
                        const std::map<Bytes, Bytes>& lists) {
  Successors after(history.size());
  std::map<Bytes, std::vector<std::size_t>> orders;
  for (const auto& [key, list] : lists) {
    const auto& order = orders[key] = elements_of_list(list);
    for (std::size_t i = 1; i < order.size(); ++i) after.at(order[i - 1]).push_back(order[i]);
  }
  for (std::size_t i = 0; i < history.size(); ++i) {
    const std::string wrong = place_in_lists(i, history[i], lists, orders, after);
    if (!wrong.empty()) return "transaction " + std::to_string(i) + " " + wrong;
  }
  const auto stuck = first_in_cycle(history, after);
  return stuck ? "transaction " + std::to_string(*stuck) + " fits into no serial order" : "";
}

}  // namespace coterie::sim
