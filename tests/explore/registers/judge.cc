#include <algorithm>

#include "base/wire/batch.h"
#include "tests/explore/registers/world.h"

namespace coterie::explore::registers {

void World::judge(const coterie::registers::Answer& answer) {
  const Plan& plan = scope_->plans[answer.request];
  Client& client = clients_[answer.request];
  if (!answer.result && answer.result.error().code == ErrorCode::closed) return;  // nobody waits
  client.is_answered = true;
  const std::string who = std::string("the answer to ") + plan.letter;
  if (!answer.result) {
    violation_ = who + " is an error: " + answer.result.error().message;
    return;
  }
  const auto reply = wire::decode_batch_reply(*answer.result);
  const Bytes value(reply->results[0].value);
  const bool changes = plan.letter != '?' && reply->is_applied && plan.letter != '-';
  const bool is_retry = plan.retries >= 0;
  if (plan.letter != '?' && !reply->is_applied) failed_ += plan.letter;
  const auto is_in = [&value](char letter) { return std::ranges::count(value, letter) != 0; };
  if (std::ranges::any_of(failed_, is_in)) violation_ = who + " shows a change that had failed";
  for (const char letter : value) {
    if (std::ranges::count(value, letter) > 1) violation_ = who + " shows a change twice";
  }
  if (is_retry) return;
  if (answer.revision < client.seen_revision) violation_ = who + " is older than an earlier one";
  if (changes && answer.revision == client.seen_revision) {
    violation_ = who + " has a revision that was given before";
  }
  const bool has_removal = std::ranges::count(scope_->plans, '-', &Plan::letter) != 0;
  const bool is_put = plan.letter >= 'A' && plan.letter <= 'Z' && reply->is_applied;
  if (!has_removal && !is_put && !value.starts_with(client.seen)) {
    violation_ = who + " lacks an acknowledged change: " + value + " after " + client.seen;
  }
  if (is_put) return;  // the answer has no value
  const auto at = std::ranges::lower_bound(seen_, answer.revision, {}, &Seen::revision);
  if (at == seen_.end() || at->revision != answer.revision) {
    seen_.insert(at, {.revision = answer.revision, .value = value});
  } else if (at->value != value) {
    violation_ = who + " differs from another answer of the same revision";
  }
}

}  // namespace coterie::explore::registers
