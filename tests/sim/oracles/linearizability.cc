#include "tests/sim/oracles/linearizability.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <unordered_set>
#include <utility>

#include "tests/sim/nodes/story.h"

namespace coterie::sim {
namespace {

/// After so many states, the search ends without a verdict.
constexpr std::size_t states_most = 100'000;

class OrderSearch {
 public:
  explicit OrderSearch(const std::vector<RegisterCall>& calls) : is_done_(calls.size()) {
    for (const auto& call : calls) calls_.push_back(&call);
    std::ranges::stable_sort(calls_, {}, [](const auto* call) { return call->begin; });
    for (std::size_t i = 0; i < calls_.size(); ++i) {
      (calls_[i]->result ? known_ : unknown_).push_back(i);
    }
  }

  Judgement run() {
    std::vector<Step> path;
    path.push_back({.model = {}, .next = candidates({}), .call = {}});
    while (!path.empty()) {
      if (first_ == known_.size()) return {};
      if (visited_.size() > states_most) return {Judgement::Verdict::undecided, {}};
      if (path.back().next.empty()) {
        if (path.back().call) mark(*path.back().call, false);
        path.pop_back();
        continue;
      }
      const std::size_t call = path.back().next.back();
      path.back().next.pop_back();
      RegisterModel model = path.back().model;
      if (!model.take(*calls_[call])) continue;
      mark(call, true);
      if (!visited_.insert(place() + model.encode()).second) {
        mark(call, false);
        continue;
      }
      note_progress(path, call);
      auto next = candidates(model);
      path.push_back({.model = std::move(model), .next = std::move(next), .call = call});
    }
    return {.verdict = Judgement::Verdict::wrong, .story = story()};
  }

 private:
  /// A call that has taken effect, the state after it, and the calls that may follow. The last of
  /// these is tried first.
  struct Step {
    RegisterModel model;
    std::vector<std::size_t> next;
    std::optional<std::size_t> call;
  };

  /// Returns the calls that may take effect next: no other call has ended before their begin.
  [[nodiscard]] std::vector<std::size_t> candidates(const RegisterModel& model) const {
    std::vector<std::size_t> known;
    Instant end = Instant::max();
    for (std::size_t i = first_; i < known_.size(); ++i) {
      const auto& call = *calls_[known_[i]];
      if (call.begin > end) break;
      if (is_done_[known_[i]]) continue;
      known.push_back(known_[i]);
      end = std::min(end, call.end);
    }
    std::erase_if(known, [&](std::size_t i) { return calls_[i]->begin > end; });
    const auto revision = [this](std::size_t i) { return calls_[i]->result->revision; };
    std::ranges::sort(known, std::greater{}, revision);
    // Revisions only grow, so a call that was told an earlier one can never follow.
    const bool is_too_late = std::ranges::any_of(
        known, [&](std::size_t i) { return revision(i) != 0 && revision(i) < model.revision(); });
    if (is_too_late) return {};
    std::vector<std::size_t> out;
    for (const auto i : unknown_) {
      if (!is_done_[i] && calls_[i]->begin <= end) out.push_back(i);
    }
    // If revisions are left out, a change without a result has probably had them.
    const bool has_gap = !known.empty() && revision(known.back()) > model.revision() + 1;
    out.insert(has_gap ? out.begin() : out.end(), known.begin(), known.end());
    return out;
  }

  void mark(std::size_t call, bool is_done) {
    is_done_[call] = is_done;
    if (!calls_[call]->result) return;
    if (!is_done) {
      const auto at = std::ranges::lower_bound(known_, call) - known_.begin();
      first_ = std::min(first_, static_cast<std::size_t>(at));
    }
    while (first_ < known_.size() && is_done_[known_[first_]]) ++first_;
  }

  /// Encodes which calls have taken effect.
  [[nodiscard]] Bytes place() const {
    Bytes out = std::to_string(first_) + ":";
    Instant end = Instant::max();
    for (std::size_t i = first_; i < known_.size() && calls_[known_[i]]->begin <= end; ++i) {
      out += is_done_[known_[i]] ? '1' : '0';
      if (!is_done_[known_[i]]) end = std::min(end, calls_[known_[i]]->end);
    }
    for (const auto i : unknown_) out += is_done_[i] ? 'x' : '.';
    return out;
  }

  /// Remembers the longest order that was found, for the story.
  void note_progress(const std::vector<Step>& path, std::size_t call) {
    if (path.size() <= longest_.size()) return;
    longest_.clear();
    for (const auto& step : path) {
      if (step.call) longest_.push_back(*step.call);
    }
    longest_.push_back(call);
  }

  [[nodiscard]] std::string story() const {
    constexpr std::size_t shown = 8;
    std::string out = "in the longest order that fits, these calls are the last:";
    const auto from = longest_.size() - std::min(shown, longest_.size());
    for (std::size_t i = from; i < longest_.size(); ++i)
      out += "\n    " + text(*calls_[longest_[i]]);
    out += "\n  and none of these fits after them:";
    std::size_t left = shown;
    for (std::size_t i = 0; i < calls_.size() && left > 0; ++i) {
      if (!calls_[i]->result || std::ranges::find(longest_, i) != longest_.end()) continue;
      out += "\n    " + text(*calls_[i]);
      --left;
    }
    return out;
  }

  std::vector<const RegisterCall*> calls_;  // in the order of their begins
  std::vector<std::size_t> known_;          // calls with a result
  std::vector<std::size_t> unknown_;
  std::vector<bool> is_done_;
  std::size_t first_ = 0;  // the first in known_ that has not taken effect
  std::unordered_set<Bytes> visited_;
  std::vector<std::size_t> longest_;
};

std::string text(const client::Change& step) {
  static constexpr const char* actions[] = {"read", "put", "remove", "add", "append", "expire"};
  std::string out = actions[std::to_underlying(step.action)];
  out += " " + step.sort_key;
  if (!step.value.empty()) out += " " + step.value;
  if (step.amount != 0) out += " " + std::to_string(step.amount);
  switch (step.condition.kind) {
    case wire::Condition::none:
      return out;
    case wire::Condition::absent:
      return out + " if absent";
    case wire::Condition::present:
      return out + " if present";
    case wire::Condition::revision:
      return out + " if at " + std::to_string(step.condition.at);
    case wire::Condition::value:
      return out + " if " + step.condition.expected;
    case wire::Condition::bounds:
      return out + " if within bounds";
  }
  return out;
}

}  // namespace

std::string text(const RegisterCall& call) {
  std::string out = seconds_text(call.begin) + " to ";
  out += call.result ? seconds_text(call.end) : "?";
  for (std::size_t i = 0; i < call.batch.steps.size(); ++i) {
    out += (i == 0 ? ": " : ", ") + text(call.batch.steps[i]);
  }
  if (!call.result) return out + " -> unknown";
  out += call.result->is_applied ? " -> applied" : " -> refused";
  out += ", revision " + std::to_string(call.result->revision);
  for (const auto& found : call.result->records) {
    out += found.is_present ? ", '" + found.value + "' at " + std::to_string(found.revision)
                            : std::string(", absent");
  }
  return out;
}

Judgement judge_calls(const std::vector<RegisterCall>& calls) {
  return OrderSearch(calls).run();
}

}  // namespace coterie::sim
