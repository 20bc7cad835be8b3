#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "bench/verify/judge/judge.h"

namespace coterie::bench::verify {

/// Builds the history of one workload. Each operation begins after the one before it has ended.
class Story {
 public:
  explicit Story(Part part) { history.parts = {std::move(part)}; }
  explicit Story(Workload workload) : Story(Part{.workload = workload}) {}

  Story& then(Operation operation) {
    operation.client = client_;
    operation.start = history.duration + 10;
    operation.end = history.duration = operation.start + 10;
    history.operations.push_back(std::move(operation));
    return *this;
  }
  Story& read(std::vector<Value> values) { return then({.values = std::move(values)}); }
  Story& write(Value value, std::vector<Value> over = {}) {
    return then({.action = Action::write, .value = value, .values = std::move(over)});
  }
  Story& remove(std::vector<Value> values) {
    return then(
        {.action = Action::remove, .value = 1000 + history.duration, .values = std::move(values)});
  }
  Story& remove_without_context() { return remove({}).lacks_context(); }
  Story& remove_range() {
    return then({.action = Action::remove_range, .value = 1000 + history.duration});
  }
  /// The further operations come from this client.
  Story& by(std::uint32_t client) {
    client_ = client;
    return *this;
  }

  // These calls change the last operation.
  Story& ends(Outcome outcome) {
    history.operations.back().outcome = outcome;
    return *this;
  }
  Story& lasts() {
    history.operations.back().end = 1'000'000;
    return *this;
  }
  Story& is_weak() {
    history.operations.back().is_weak = true;
    return *this;
  }

  Story& lacks_context() {
    history.operations.back().lacks_context = true;
    return *this;
  }
  Story& reaches(Reach reach) {
    history.operations.back().reach = reach;
    return *this;
  }
  Story& goes(Route route) {
    history.operations.back().route = route;
    return *this;
  }

  /// Returns the names of the properties that were put to the test, with spaces between them.
  [[nodiscard]] std::string checked() const {
    const PropertyCounts counts = judge(history).value().properties;
    std::string out;
    for (std::size_t i = 0; i < counts.size(); ++i) {
      if (counts[i] > 0) out.append(out.empty() ? "" : " ").append(property_texts[i].name);
    }
    return out;
  }

  /// Returns the names of the broken rules, with spaces between them.
  [[nodiscard]] std::string broken() const {
    const auto verdict = judge(history);
    if (!verdict) return verdict.error().message;
    std::set<Rule> rules;
    for (const Violation& violation : verdict->examples) rules.insert(violation.rule);
    std::string out;
    for (const Rule rule : rules) out += (out.empty() ? "" : " ") + name_in(rule_names, rule);
    return out;
  }

  History history;

 private:
  std::uint32_t client_ = 1;
};

}  // namespace coterie::bench::verify
