#include "node/registers/functions.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "base/wire/batch.h"
#include "base/wire/inspect.h"
#include "node/registers/backup.h"
#include "node/registers/flush.h"
#include "node/registers/ranges.h"
#include "node/registers/transactions/rpcs.h"

namespace coterie::registers {
namespace {

wire::StepResult result_of(const std::optional<RegisterEntry>& entry) {
  if (!entry) return {};
  return {.is_present = true,
          .revision = entry->revision,
          .expires_ms = entry->expires_ms,
          .value = entry->value};
}

/// Returns 0 for an absent record, and nullopt if the value is no decimal integer of 64 bits.
std::optional<std::int64_t> number_in(const std::optional<RegisterEntry>& entry) {
  if (!entry) return 0;
  std::int64_t number = 0;
  const char* end = entry->value.data() + entry->value.size();
  const auto read = std::from_chars(entry->value.data(), end, number);
  return read.ec == std::errc() && read.ptr == end ? std::optional(number) : std::nullopt;
}

Result<bool> is_within(BytesView encoded, const std::optional<RegisterEntry>& entry) {
  const auto number = number_in(entry);
  if (!number) {
    return fail(ErrorCode::invalid_argument,
                "the value is not a whole number of at most 64 bits, so it cannot be compared with "
                "a bound; keep the number in a record of its own, without spaces or a line end");
  }
  const auto bounds = wire::decode_bounds(encoded);
  if (!bounds) return std::unexpected(bounds.error());
  return bounds->at_least <= *number && *number <= bounds->at_most;
}

Result<bool> holds(const wire::Step& step, const std::optional<RegisterEntry>& entry) {
  switch (step.condition) {
    case wire::Condition::none:
      return true;
    case wire::Condition::absent:
      return !entry;
    case wire::Condition::present:
      return entry.has_value();
    case wire::Condition::revision:
      return (entry ? entry->revision : 0) == step.revision;
    case wire::Condition::value:
      return entry && (entry->value == step.expected || is_planted("any value matches"));
    case wire::Condition::bounds:
      return is_within(step.expected, entry);
  }
  return false;
}

Result<std::string> sum(const std::optional<RegisterEntry>& entry, std::int64_t amount) {
  auto number = number_in(entry);
  if (!number) {
    return fail(ErrorCode::invalid_argument,
                "the value is not a whole number of at most 64 bits, so nothing can be added");
  }
  if (__builtin_add_overflow(*number, amount, &*number)) {
    return fail(ErrorCode::invalid_argument, "the sum does not fit in 64 bits");
  }
  return std::to_string(*number);
}

std::uint64_t expiry(const Draft& draft, std::uint64_t time_to_live_ms) {
  if (time_to_live_ms == 0) return 0;
  // Cap the time to live so that the sum cannot overflow.
  return draft.now_ms() + std::min(time_to_live_ms, ~draft.now_ms());
}

std::uint64_t expiry_of_put(const Draft& draft, const wire::Step& step) {
  if (step.amount > 0) {
    const auto most = static_cast<std::uint64_t>(limits::time_to_live_most.count());
    return std::min(static_cast<std::uint64_t>(step.amount), expiry(draft, most));
  }
  return expiry(draft,
                step.time_to_live_ms == 0 ? draft.default_time_to_live_ms() : step.time_to_live_ms);
}

/// Returns the record that a step refers to. For an unconditional `clear`, returns nullopt without
/// reading. A register can thus be cleared even if all owners have lost one of its pages.
std::optional<RegisterEntry> record_of(Draft& draft, const wire::Step& step) {
  const bool is_blind =
      step.action == wire::Action::clear && step.condition == wire::Condition::none;
  return is_blind ? std::nullopt : draft.get(step.sort_key);
}

Result<void> act(Draft& draft, const wire::Step& step) {
  const auto entry = record_of(draft, step);
  const bool may_create = step.action == wire::Action::put || step.action == wire::Action::add ||
                          step.action == wire::Action::append;
  if (may_create && !entry && lies_among_elements(draft, step.sort_key)) {
    return fail(ErrorCode::invalid_argument, std::string(draft.roles().misplaced_record));
  }
  const std::uint64_t expires_ms =
      entry ? entry->expires_ms : expiry(draft, draft.default_time_to_live_ms());
  switch (step.action) {
    case wire::Action::read:
      return {};
    case wire::Action::put:
      draft.put(step.sort_key, step.value, expiry_of_put(draft, step));
      return {};
    case wire::Action::remove:
      (void)draft.remove(step.sort_key);
      return {};
    case wire::Action::add: {
      const auto number = sum(entry, step.amount);
      if (!number) return std::unexpected(number.error());
      draft.put(step.sort_key, *number, expires_ms);
      return {};
    }
    case wire::Action::append: {
      Bytes value(entry ? entry->value : BytesView());
      value += step.value;
      if (step.amount > 0 && std::cmp_greater(value.size(), step.amount)) {
        return fail(ErrorCode::too_large, "the value would have " + std::to_string(value.size()) +
                                              " bytes; the limit (limits.value_bytes) is " +
                                              std::to_string(step.amount));
      }
      draft.put(step.sort_key, value, expires_ms);
      return {};
    }
    case wire::Action::clear:
      draft.clear();
      return {};
    case wire::Action::expire:
      if (entry) {
        draft.put(step.sort_key, entry->value, expiry(draft, step.time_to_live_ms));
      }
      return {};
  }
  return {};
}

/// Encodes the reply to a batch of steps on a register, or fails if the reply would be too large.
/// Even a small batch can have a huge reply, by reading one large record many times.
Result<Bytes> encode_bounded(const wire::BatchReply& reply) {
  std::size_t bytes = 0;
  for (const auto& result : reply.results) bytes += result.value.size();
  if (bytes <= limits::register_change_bytes) return wire::encode(reply);
  return fail(ErrorCode::too_large, "the values in the answer to a batch may have at most " +
                                        std::to_string(limits::register_change_bytes) + " bytes");
}

/// Refuses bounds on a record that an earlier step changes. All conditions are checked before the
/// first action, so two steps that each take one would both pass on a stock of 1.
template <class DraftOf>
Result<void> check_bounds_come_first(const std::vector<wire::Step>& steps,
                                     const DraftOf& draft_of) {
  if (std::ranges::count(steps, wire::Condition::bounds, &wire::Step::condition) == 0) return {};
  std::set<const Draft*> cleared;
  std::set<std::pair<const Draft*, BytesView>> changed;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const wire::Step& step = steps[i];
    const Draft* draft = &draft_of(i);
    if (step.condition == wire::Condition::bounds &&
        (cleared.contains(draft) || changed.contains({draft, step.sort_key}))) {
      return fail(ErrorCode::invalid_argument,
                  "step " + std::to_string(i) +
                      " (counted from 0) has a bound on a record that an earlier step changes, but "
                      "all conditions are checked before the first change; combine the two steps");
    }
    if (step.action == wire::Action::clear) cleared.insert(draft);
    if (step.action != wire::Action::read) changed.insert({draft, step.sort_key});
  }
  return {};
}

/// Runs steps as one change. `draft_of` returns the register of the step with this index.
template <class DraftOf>
Result<Bytes> run_steps(const std::vector<wire::Step>& steps, const DraftOf& draft_of) {
  if (auto fine = check_bounds_come_first(steps, draft_of); !fine) {
    return std::unexpected(fine.error());
  }
  wire::BatchReply reply{.is_applied = true};
  for (std::uint32_t i = 0; i < steps.size(); ++i) {
    const auto entry = record_of(draft_of(i), steps[i]);
    const Result<bool> passes = reply.is_applied ? holds(steps[i], entry) : true;
    if (!passes) return std::unexpected(passes.error());
    if (!*passes) {
      reply.is_applied = false;
      reply.failed = i;
    }
    reply.results.push_back(result_of(entry));
  }
  if (!reply.is_applied) return encode_bounded(reply);
  for (std::uint32_t i = 0; i < steps.size(); ++i) {
    if (auto done = act(draft_of(i), steps[i]); !done) return std::unexpected(done.error());
  }
  for (std::uint32_t i = 0; i < steps.size(); ++i) {
    reply.results[i] = result_of(draft_of(i).get(steps[i].sort_key));
    if (steps[i].action == wire::Action::put) reply.results[i].value = {};
  }
  return encode_bounded(reply);
}

Result<Bytes> run_batch(Draft& draft, BytesView arguments) {
  const auto batch = wire::decode_batch(arguments);
  if (!batch) return std::unexpected(batch.error());
  return run_steps(batch->steps, [&draft](std::size_t /*step*/) -> Draft& { return draft; });
}

Result<Bytes> run_transact(Draft& draft, BytesView arguments) {
  const auto transact = wire::decode_transact(arguments);
  if (!transact) return std::unexpected(transact.error());
  bool has_all = true;
  for (const BytesView key : transact->partition_keys) has_all = draft.announce(key) && has_all;
  if (!has_all) return Bytes();
  return run_steps(transact->batch.steps, [&](std::size_t step) -> Draft& {
    return draft.other(transact->partition_keys[step]);
  });
}

bool transact_only_reads(BytesView arguments) {
  const auto transact = wire::decode_transact(arguments);
  return !transact || transact->batch.only_reads();
}

bool batch_only_reads(BytesView arguments) {
  const auto batch = wire::decode_batch(arguments);
  return !batch || batch->only_reads();
}

/// A goodbye changes no record. Calls::run() has the register forget the caller.
Result<Bytes> run_goodbye(Draft& /*draft*/, BytesView /*arguments*/) {
  return Bytes();
}

bool always(BytesView /*arguments*/) {
  return true;
}

bool never(BytesView /*arguments*/) {
  return false;
}

}  // namespace

const Function* find_function(std::string_view name, std::span<const Function> more) {
  using enum Function::Right;
  static constexpr std::array functions = {
      Function{.name = "batch",
               .run = run_batch,
               .only_reads = batch_only_reads,
               .right = of_steps,
               .form = Function::Form::batch},
      Function{.name = wire::transact_function,
               .run = run_transact,
               .only_reads = transact_only_reads,
               .needs_transactions = true,
               .right = of_steps,
               .form = Function::Form::transact},
      Function{.name = wire::inspect_function,
               .run = run_batch,
               .only_reads = batch_only_reads,
               .pacing = Function::Pacing::unseen},
      Function{.name = "range",
               .run = run_range,
               .only_reads = always,
               .right = read,
               .keeps_records = true},
      Function{.name = wire::remove_range_function,
               .run = run_remove_range,
               .only_reads = never,
               .right = write},
      Function{.name = "backup",
               .run = run_backup,
               .only_reads = always,
               .right = admin,
               .keeps_records = true},
      Function{.name = "restore",
               .run = run_restore,
               .only_reads = never,
               .right = admin,
               .is_restore = true},
      Function{.name = goodbye_function,
               .run = run_goodbye,
               .only_reads = never,
               .right = write,
               .keeps_records = true,
               .ends_caller = true},
  };
  for (const auto table : {std::span<const Function>(functions), more, rpc_functions()}) {
    for (const auto& function : table) {
      if (function.name == name) return &function;
    }
  }
  return nullptr;
}

const Function& describe_function(std::string_view name, std::span<const Function> more) {
  static constexpr Function unknown{
      .name = {}, .run = nullptr, .only_reads = never, .right = Function::Right::admin};
  static constexpr Function unknown_rpc{
      .name = {}, .run = nullptr, .only_reads = never, .pacing = Function::Pacing::unpaced};
  if (const Function* known = find_function(name, more)) return *known;
  return name.starts_with("transaction.") ? unknown_rpc : unknown;
}

std::optional<wire::Transact> steps_of(const Function& function, BytesView arguments) {
  if (function.form == Function::Form::transact) {
    if (auto transact = wire::decode_transact(arguments)) return *std::move(transact);
  } else if (function.form == Function::Form::batch) {
    if (auto batch = wire::decode_batch(arguments)) return wire::Transact{{}, *std::move(batch)};
  }
  return std::nullopt;
}

}  // namespace coterie::registers
