#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/limits.h"
#include "base/wire/batch.h"
#include "base/wire/merging.h"
#include "base/wire/messages.h"
#include "base/wire/messages_registers.h"
#include "base/wire/precheck.h"
#include "node/registers/functions.h"
#include "ring/bucket.h"
#include "storage/records/record_roles.h"

namespace coterie::service {

[[nodiscard]] inline std::unexpected<Error> value_too_large(std::size_t bytes,
                                                            std::size_t value_bytes) {
  return fail(ErrorCode::too_large, "the value has " + std::to_string(bytes) +
                                        " bytes; the limit (limits.value_bytes) is " +
                                        std::to_string(value_bytes));
}

/// Checks that a put suits its bucket, and that no value in it exceeds `value_bytes`.
[[nodiscard]] inline Result<void> check_put(const wire::Put& put, const Bucket& bucket,
                                            std::size_t value_bytes) {
  if (auto fine = wire::check_precheck(put, bucket.resolver); !fine) return fine;
  std::size_t largest = put.value.size();
  if (put.is_change) {
    if (!bucket.is_merging()) {
      return fail(ErrorCode::invalid_argument,
                  "counters, sets and maps need a bucket with the resolver merge; create one with "
                  "`cluster-admin bucket create NAME --resolver merge`");
    }
    const auto change = merging::decode_change(put.value);
    if (!change) return std::unexpected(change.error());
    largest = 0;
    for (const auto& operation : change->operations)
      largest = std::max(largest, operation.text.size());
  }
  // Merges can have made a set or a map of any size, and a restore must not refuse it.
  if (largest <= value_bytes || (bucket.is_merging() && bucket.is_staging())) return {};
  return value_too_large(largest, value_bytes);
}

/// Checks that no step puts a value above `value_bytes`.
[[nodiscard]] inline Result<void> check_values(const wire::Batch& batch, std::size_t value_bytes) {
  for (const wire::Step& step : batch.steps) {
    if (step.action == wire::Action::put && step.value.size() > value_bytes)
      return value_too_large(step.value.size(), value_bytes);
  }
  return {};
}

/// Returns true if a batch may be one step of an import. An import writes the head and the elements
/// of a collection with one batch each.
[[nodiscard]] inline bool may_be_import(const registers::Function& function,
                                        const wire::Batch& batch, const RecordRoles& roles) {
  if (function.form != registers::Function::Form::batch || batch.steps.size() != 1) return false;
  const wire::Step& step = batch.steps.front();
  return roles.has_element_form(step.sort_key) ||
         roles.role_of(step.sort_key, step.value) == RecordRole::head;
}

/// Applies the limit `value_bytes` to a batch or a transaction, and returns the request to execute.
/// `bucket` is null if it is unknown.
///
/// The size of a value after an append is known only when the step runs. So this function writes
/// the limit into such steps. The returned request then points to new arguments in `arguments`.
[[nodiscard]] inline Result<wire::Apply> with_value_limit(
    wire::Apply apply, const registers::Function& function, const RecordRoles& roles,
    const Bucket* bucket, std::size_t value_bytes, Bytes& arguments) {
  if (bucket == nullptr || bucket->is_system()) return apply;
  auto all = registers::steps_of(function, apply.arguments);
  if (!all) return apply;  // the function reports malformed arguments
  if (auto fits = check_values(all->batch, value_bytes); !fits) {
    // No setting would help, so let the register name its own limit.
    if (value_bytes >= limits::register_bytes) return apply;
    if (!may_be_import(function, all->batch, roles)) return std::unexpected(fits.error());
    // In a bucket that is set up as a database, collections have limits of their own.
    if (bucket->has_database_settings()) return apply;
    if (bucket->is_linearizable()) fits.error().message += "; " + roles.import_advice(bucket->name);
    return std::unexpected(fits.error());
  }
  bool appends = false;
  for (wire::Step& step : all->batch.steps) {
    if (step.action != wire::Action::append) continue;
    step.amount = static_cast<std::int64_t>(value_bytes);
    appends = true;
  }
  if (!appends) return apply;
  arguments = wire::encode(*all);
  apply.arguments = arguments;
  return apply;
}

}  // namespace coterie::service
