#include "bench/verify/judge/judge.h"

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "bench/verify/judge/checks.h"

namespace coterie::bench::verify {
namespace {

constexpr Micros forever = std::numeric_limits<Micros>::max();
constexpr Micros longest_history = Micros{7} * 24 * 3600 * 1'000'000;

bool is_span(Micros start, Micros end) {
  return start >= 0 && start <= end && end <= longest_history;
}

bool is_well_formed(const Operation& operation, const History& history) {
  if (operation.part >= history.parts.size() || !is_span(operation.start, operation.end)) {
    return false;
  }
  if (!operation.is_write()) return operation.outcome != Outcome::declined;
  const bool is_range = operation.action == Action::remove_range;
  if (is_range && operation.key % keys_per_group != 0) return false;
  if ((is_range || operation.lacks_context) &&
      history.parts[operation.part].workload != Workload::deletes) {
    return false;
  }
  if (history.parts[operation.part].workload != Workload::bank) return operation.value > 0;
  const auto is_account = [](Value account) {
    return account >= 0 && std::cmp_less(account, accounts_per_bank);
  };
  return operation.values.size() == 2 && std::ranges::all_of(operation.values, is_account) &&
         operation.values[0] != operation.values[1];
}

Result<void> check_form(const History& history) {
  const auto has_span = [](const Fault& fault) { return is_span(fault.start, fault.end); };
  const auto has_clock = [](const Part& part) { return is_span(0, part.clock_error); };
  if (history.parts.empty() || !is_span(0, history.duration) ||
      !std::ranges::all_of(history.parts, has_clock) ||
      !std::ranges::all_of(history.faults, has_span)) {
    return fail(ErrorCode::invalid_argument, "the history has no workload, or an impossible time");
  }
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    if (is_well_formed(history.operations[i], history)) continue;
    return fail(ErrorCode::invalid_argument,
                "operation " + std::to_string(i + 1) + " of the history is impossible");
  }
  return {};
}

Result<void> check_form_of_key(Operations operations, const Part& part) {
  const std::string key = "key " + std::to_string(operations[0]->key) + " of " + part.name();
  if (operations.size() > operations_per_key_most) {
    return fail(ErrorCode::invalid_argument, key + " has too many operations");
  }
  std::set<Value> values;
  for (const Operation* each : operations) {
    if (!each->is_write() || values.insert(each->value).second) continue;
    return fail(ErrorCode::invalid_argument, "two writes of " + key + " have the same value");
  }
  return {};
}

/// A change of the ring may lose a weak write. Returns when the first such change of this key
/// began.
Micros weak_writes_are_safe_until(Operations operations, const std::vector<Fault>& faults) {
  const auto weak = std::ranges::find_if(operations, &Operation::is_weak);
  Micros until = forever;
  if (weak == operations.end()) return until;
  for (const Fault& fault : faults) {
    if (fault.changes_ring() && fault.end >= (*weak)->start) until = std::min(until, fault.start);
  }
  return until;
}

void add_counts(PropertyCounts& sum, const PropertyCounts& counts) {
  for (std::size_t i = 0; i < sum.size(); ++i) sum[i] += counts[i];
}

/// Judges the operations of one part.
class PartJudge {
 public:
  PartJudge(const History& history, const Part& part) : history_(history), part_(part) {}

  void add(const Operation& operation) {
    if (operation.has_error()) {
      ++(operation.outcome == Outcome::failed ? verdict_.failed : verdict_.unknown);
    } else if (operation.is_write()) {
      verdict_.writes += operation.is_ok() ? 1U : 0U;
    } else if (operation.action != Action::result && !operation.is_final) {
      ++verdict_.reads;
    }
    if (!operation.is_final) count(operation);
    verdict_.requests.add(operation);
    if (operation.action == Action::remove_range) {
      for (std::uint32_t i = 0; i < keys_per_group; ++i)
        keys_[operation.key + i].push_back(&operation);
    } else if (operation.action != Action::query && operation.action != Action::range) {
      keys_[operation.key].push_back(&operation);
    } else if (operation.is_ok()) {
      check_listing(operation, of_listings_);
      if (operation.action == Action::query) queries_[operation.argument].push_back(&operation);
    }
  }

  [[nodiscard]] Result<void> conclude(Verdict& whole) {
    std::map<Rule, std::size_t> examples;
    const auto report = [&](std::vector<Violation> violations) {
      for (Violation& violation : violations) {
        ++verdict_.violations;
        if (++examples[violation.rule] > examples_per_rule) continue;
        whole.examples.push_back(std::move(violation));
      }
    };
    report(of_listings_.take());
    for (auto& [key, operations] : keys_) {
      std::ranges::stable_sort(operations, {}, &Operation::start);
      if (auto fine = check_form_of_key(operations, part_); !fine) return fine;
      report(check_key(operations));
    }
    verdict_.stale_reads = stale_ages_.size();
    verdict_.stale_age = spread_of(std::move(stale_ages_));
    if (const std::string why = doubt(); !why.empty()) {
      verdict_.conclusion = Conclusion::inconclusive;
      const std::string& error = part_.first_error;
      whole.doubts.push_back(part_.name() + ": " + why +
                             (error.empty() ? "" : ". Its first error was: " + error));
    }
    if (verdict_.violations > 0) verdict_.conclusion = Conclusion::violated;
    whole.violations += verdict_.violations;
    add_counts(whole.properties, verdict_.properties);
    whole.parts.push_back(verdict_);
    return {};
  }

 private:
  struct Attempts {
    std::uint64_t answered = 0;
    std::uint64_t with_error = 0;
  };

  void count(const Operation& operation) {
    Attempts& attempts = attempts_[static_cast<std::size_t>(operation.action)];
    ++(operation.has_error() ? attempts.with_error : attempts.answered);
    if (!operation.is_ok() || operation.end < history_.duration / 2) return;
    has_late_write_ |= operation.is_write();
    has_late_read_ |=
        part_.is_about_queries() ? operation.action == Action::query : !operation.is_write();
  }

  std::vector<Violation> check_key(Operations operations) {
    Findings findings;
    const Micros until = weak_writes_are_safe_until(operations, history_.faults);
    switch (part_.workload) {
      case Workload::indexes:
      case Workload::orders:
        check_queries(operations, queries_, findings);
        [[fallthrough]];
      case Workload::siblings:
      case Workload::sets:
        check_siblings(operations, findings);
        break;
      case Workload::counters:
        check_counter(operations, findings);
        break;
      case Workload::linearizable:
        check_linearizable(operations, findings);
        break;
      case Workload::bank:
        check_bank(operations, findings);
        break;
      case Workload::sessions:
        check_sessions(operations, part_.is_last_write_wins, until, findings);
        break;
      case Workload::staleness:
        for (const Micros age :
             check_staleness(operations, part_.may_be_stale ? 0 : until, findings)) {
          stale_ages_.push_back(age);
        }
        break;
      case Workload::deletes:
        check_deletes(operations, part_, history_.faults, findings);
        break;
    }
    add_counts(verdict_.properties, findings.counts());
    return findings.take();
  }

  /// Returns why too little has succeeded, or an empty text.
  [[nodiscard]] std::string doubt() const {
    const bool has_queries = part_.is_about_queries();
    const std::uint64_t reads =
        has_queries ? attempts_[static_cast<std::size_t>(Action::query)].answered : verdict_.reads;
    if (std::min(reads, verdict_.writes) < successes_least) {
      return "only " + std::to_string(reads) + (has_queries ? " queries and " : " reads and ") +
             std::to_string(verdict_.writes) + " writes have succeeded, and a verdict needs " +
             std::to_string(successes_least) + " of each";
    }
    for (std::size_t i = 0; i < attempts_.size(); ++i) {
      if (attempts_[i].answered > 0 || attempts_[i].with_error < successes_least) continue;
      return "no " + std::string(action_names[i]) + " has succeeded";
    }
    if (!has_late_read_ || !has_late_write_) {
      const std::string missing = has_late_read_ ? "write" : has_queries ? "query" : "read";
      return "no " + missing + " has succeeded in the second half of the run";
    }
    const auto unread = std::ranges::count_if(keys_, [](const auto& key) {
      const auto is_final = [](const Operation* each) { return each->is_final && each->is_ok(); };
      const auto writes_key = [](const Operation* each) {
        return each->may_take_effect() && each->action != Action::remove_range;
      };
      return std::ranges::any_of(key.second, writes_key) &&
             std::ranges::none_of(key.second, is_final);
    });
    if (unread == 0 || !part_.needs_final_reads()) return "";
    return std::to_string(unread) + " of its keys could not be read at the end";
  }

  const History& history_;
  const Part& part_;
  PartVerdict verdict_;
  std::map<std::uint32_t, std::vector<const Operation*>> keys_;
  QueriesByTag queries_;
  Findings of_listings_;
  std::array<Attempts, action_names.size()> attempts_{};
  bool has_late_read_ = false;
  bool has_late_write_ = false;
  std::vector<Micros> stale_ages_;
};

}  // namespace

Result<Verdict> judge(const History& history) {
  if (auto fine = check_form(history); !fine) return std::unexpected(fine.error());
  std::vector<PartJudge> judges;
  for (const Part& part : history.parts) judges.emplace_back(history, part);
  Verdict verdict{
      .doubts = history.troubles, .pauses = pauses_of(history), .timeline = timeline_of(history)};
  for (const Operation& operation : history.operations) {
    judges[operation.part].add(operation);
    verdict.requests.add(operation);
  }
  for (PartJudge& each : judges) {
    if (auto done = each.conclude(verdict); !done) return std::unexpected(done.error());
  }
  for (const NodeExit& ended : history.exits) {
    ++verdict.violations;
    verdict.examples.push_back({.rule = Rule::exit, .text = ended.text, .at = ended.at});
  }
  std::ranges::stable_sort(verdict.examples, {}, &Violation::at);
  if (!verdict.doubts.empty()) verdict.conclusion = Conclusion::inconclusive;
  if (verdict.violations > 0) verdict.conclusion = Conclusion::violated;
  return verdict;
}

}  // namespace coterie::bench::verify
