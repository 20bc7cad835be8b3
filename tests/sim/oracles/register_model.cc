#include "tests/sim/oracles/register_model.h"

#include <string>

namespace coterie::sim {

bool RegisterModel::Revision::become(std::uint64_t revision) {
  if (is_exact ? revision != at_least : revision < at_least) return false;
  *this = {.at_least = revision};
  return true;
}

bool RegisterModel::take(const RegisterCall& call) {
  const auto& result = call.result;
  if (!judge(call)) return false;
  bool has_written = false;
  if (!result || result->is_applied) {
    const Revision next = result ? Revision{.at_least = result->revision}
                                 : Revision{.at_least = revision_.at_least + 1, .is_exact = false};
    for (const auto& step : call.batch.steps) has_written |= act(step, next);
    if (has_written) {
      if (next.at_least <= revision_.at_least) return false;
      revision_ = next;
    }
  }
  if (!result) return has_written;
  for (std::size_t i = 0; i < call.batch.steps.size(); ++i) {
    if (!shows(call.batch.steps[i], result->records.at(i), result->is_applied)) return false;
  }
  // A partition key without records may have been purged, and then has the revision 0.
  if (!has_written && records_.empty() && result->revision == 0) return true;
  return revision_.become(result->revision);
}

/// Returns whether the conditions of the call hold as far as its client was told.
bool RegisterModel::judge(const RegisterCall& call) {
  const auto& steps = call.batch.steps;
  const bool is_refused = call.result && !call.result->is_applied;
  const std::size_t held = is_refused ? call.result->failed : steps.size();
  for (std::size_t i = 0; i < held; ++i) {
    if (!holds(steps[i])) return false;
  }
  if (!is_refused) return true;
  // The client was told the revision of the record, so it is exact before it is compared.
  const auto record = records_.find(steps.at(held).sort_key);
  const auto& found = call.result->records.at(held);
  if (record != records_.end() && !record->second.revision.become(found.revision)) return false;
  return !holds(steps[held]);
}

bool RegisterModel::holds(const client::Change& step) {
  const auto record = records_.find(step.sort_key);
  const bool is_present = record != records_.end();
  switch (step.condition.kind) {
    case wire::Condition::none:
      return true;
    case wire::Condition::absent:
      return !is_present;
    case wire::Condition::present:
      return is_present;
    case wire::Condition::revision:
      return is_present ? record->second.revision.become(step.condition.at)
                        : step.condition.at == 0;
    case wire::Condition::value:
      return is_present && record->second.value == step.condition.expected;
    case wire::Condition::bounds: {
      const wire::Bounds bounds = wire::decode_bounds(step.condition.expected).value();
      const auto number = is_present ? std::stoll(record->second.value) : 0;
      return bounds.at_least <= number && number <= bounds.at_most;
    }
  }
  return false;
}

/// Returns whether the step changes anything.
bool RegisterModel::act(const client::Change& step, const Revision& revision) {
  if (step.action == wire::Action::read) return false;
  if (step.action == wire::Action::remove) return records_.erase(step.sort_key) != 0;
  if (step.action == wire::Action::expire && !records_.contains(step.sort_key)) return false;
  auto& record = records_[step.sort_key];
  record.revision = revision;
  if (step.action == wire::Action::put) record.value = step.value;
  if (step.action == wire::Action::append) record.value += step.value;
  if (step.action == wire::Action::add) {
    const auto before = record.value.empty() ? 0 : std::stoll(record.value);
    record.value = std::to_string(before + step.amount);
  }
  return true;
}

/// Returns whether the client was told the truth about the step's record.
bool RegisterModel::shows(const client::Change& step, const client::Found& found, bool is_applied) {
  const auto record = records_.find(step.sort_key);
  if (record == records_.end()) return !found.is_present;
  const bool has_value = !is_applied || step.action != wire::Action::put;
  return found.is_present && (!has_value || found.value == record->second.value) &&
         record->second.revision.become(found.revision);
}

Bytes RegisterModel::encode() const {
  const auto text = [](const Revision& revision) {
    return std::to_string(revision.at_least) + (revision.is_exact ? "=" : "+");
  };
  Bytes out = text(revision_);
  for (const auto& [sort_key, record] : records_) {
    out += std::to_string(sort_key.size()) + ":" + sort_key + text(record.revision) +
           std::to_string(record.value.size()) + ":" + record.value;
  }
  return out;
}

}  // namespace coterie::sim
