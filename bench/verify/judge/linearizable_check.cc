// Decides linearizability without a search, which is possible because all values differ (Gibbons
// and Korach, "Testing Shared Memories", 1997).
//
// A read comes after the write of its value, and before the next write. A swap directly follows the
// value that it has expected. So the operations form chains: a write, its reads, a swap, its reads,
// and so on. No other operation can come between those of a chain. The history is linearizable if
// real time agrees with the order inside each chain, and allows some order of the chains.

#include <algorithm>
#include <cstddef>
#include <limits>
#include <span>
#include <utility>

#include "bench/verify/judge/checks.h"

namespace coterie::bench::verify {
namespace {

/// The key has no value at first. This counts as the value 0, which was written before all else.
const Operation creation{.action = Action::write, .start = -1, .end = -1};

struct Link {
  const Operation* write = nullptr;
  std::vector<const Operation*> reads{};
  Link* next = nullptr;  ///< the swap that has replaced this value
  /// False for a write in doubt that nobody has seen. It fits any order if it never takes effect.
  bool has_effect = false;
  bool is_in_chain = false;
};
using Links = std::map<Value, Link>;

struct Chain {
  const Operation* first_to_end = nullptr;
  const Operation* last_to_start = nullptr;
};

Micros latest_effect(const Operation* operation) {
  return operation->outcome == Outcome::unknown ? std::numeric_limits<Micros>::max()
                                                : operation->end;
}

void add_disorder(Findings& findings, std::vector<const Operation*> operations) {
  std::erase(operations, &creation);
  findings.add(Rule::order, "no order of these operations fits their times and results",
               operations);
}

/// Returns the link of a value that `reader` has seen, or null after a violation.
Link* link_seen(Links& links, const Operation& reader, Value value, Findings& findings) {
  const auto found = links.find(value);
  const Operation* write = found == links.end() ? nullptr : found->second.write;
  // The order inside the chain shows whether the write has come in time.
  if (write != nullptr && write->may_take_effect()) return &found->second;
  findings.check_origin(reader, write);
  return nullptr;
}

/// Gives each value its reads, and the swap that follows it.
void connect(Operations operations, Links& links, Findings& findings) {
  std::vector<Link*> open;
  const auto take_effect = [&open](Link& link) {
    if (!std::exchange(link.has_effect, true)) open.push_back(&link);
  };
  for (const Operation* each : operations) {
    if (each->is_write() && each->is_ok()) take_effect(links[each->value]);
    if (!each->shows_key() && each->outcome != Outcome::declined) continue;
    const Value value = each->values.empty()       ? 0
                        : each->values.size() == 1 ? each->values[0]
                                                   : foreign_value;
    if (each->is_write() && value == each->argument) add_disorder(findings, {each});
    if (Link* seen = link_seen(links, *each, value, findings)) {
      seen->reads.push_back(each);
      take_effect(*seen);
    }
  }
  while (!open.empty()) {
    Link& link = *open.back();
    open.pop_back();
    if (link.write->action != Action::swap) continue;
    Link* before = link_seen(links, *link.write, link.write->argument, findings);
    if (before == nullptr) continue;
    if (before->next != nullptr) {
      findings.add(Rule::order, "two swaps have replaced the same value",
                   {before->next->write, link.write});
    }
    before->next = &link;
    take_effect(*before);
  }
}

/// Checks the order inside the chain that begins at `link`.
Chain follow_chain(Link* link, Findings& findings) {
  Chain chain{link->write, link->write};
  const auto append = [&](Operations unordered) {
    const Operation* earlier = chain.last_to_start;
    for (const Operation* each : unordered) {
      if (latest_effect(each) < earlier->start)
        add_disorder(findings, {link->write, earlier, each});
      if (latest_effect(each) < latest_effect(chain.first_to_end)) chain.first_to_end = each;
      if (each->start > chain.last_to_start->start) chain.last_to_start = each;
    }
  };
  for (; link != nullptr; link = link->next) {
    link->is_in_chain = true;
    append({&link->write, 1});
    append(link->reads);
  }
  return chain;
}

/// A chain must come before another if one of its operations ends before one of the other's starts.
/// If this relation has a cycle, it also has a cycle of two chains.
void check_chain_order(std::vector<Chain> chains, Findings& findings) {
  const auto first_end = [](const Chain& chain) { return latest_effect(chain.first_to_end); };
  std::ranges::stable_sort(chains, {}, first_end);
  std::vector<const Chain*> latest_so_far;
  for (const Chain& chain : chains) {
    const auto earlier = std::span(chains).first(latest_so_far.size());
    const auto before =
        std::ranges::lower_bound(earlier, chain.last_to_start->start, {}, first_end);
    if (before != earlier.begin()) {
      const Chain& other = *latest_so_far[static_cast<std::size_t>(before - earlier.begin()) - 1];
      if (first_end(chain) < other.last_to_start->start) {
        add_disorder(findings, {other.first_to_end, chain.first_to_end, chain.last_to_start,
                                other.last_to_start});
      }
    }
    const bool is_latest = latest_so_far.empty() ||
                           chain.last_to_start->start > latest_so_far.back()->last_to_start->start;
    latest_so_far.push_back(is_latest ? &chain : latest_so_far.back());
  }
}

}  // namespace

void check_linearizable(Operations operations, Findings& findings) {
  Links links{{0, {.write = &creation, .has_effect = true}}};
  for (const Operation* each : operations) {
    if (each->is_write()) links[each->value].write = each;
    const bool shows_value = each->action != Action::write && !each->has_error();
    if (shows_value && links.size() > 1) findings.count(Property::linearizable);
  }
  connect(operations, links, findings);
  std::vector<Chain> chains;
  for (auto& [value, link] : links) {
    if (link.has_effect && link.write->action != Action::swap) {
      chains.push_back(follow_chain(&link, findings));
    }
  }
  check_chain_order(std::move(chains), findings);
  // Swaps that expect each other's values belong to no chain.
  for (const auto& [value, link] : links) {
    if (link.has_effect && !link.is_in_chain) add_disorder(findings, {link.write});
  }
}

}  // namespace coterie::bench::verify
