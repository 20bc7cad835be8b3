#include "node/ports/s3/native_writes.h"

#include <algorithm>
#include <optional>

#include "base/wire/batch.h"
#include "base/wire/file_index.h"
#include "node/ports/s3/index/calls.h"
#include "ring/file_store.h"

namespace coterie::s3 {
namespace {

std::optional<wire::Put> as_restored_block(wire::Put put) {
  if (put.context != file_restore::block_mark || put.is_delete) return std::nullopt;
  put.context = {};
  return put;
}

std::optional<wire::Apply> as_allowed_call(wire::Apply apply, const registers::Function& function) {
  if (function.keeps_records) return apply;
  const bool is_catalog = apply.key.partition_key == catalog_key;
  if (function.is_restore) {
    if (is_catalog || !apply.arguments.starts_with(file_restore::request_mark)) return std::nullopt;
    apply.function = function_name;
    return apply;
  }
  if (function.form != registers::Function::Form::batch) return std::nullopt;
  // A backup may change its hold and the spare record in the catalog.
  const auto is_harmless = [is_catalog](const wire::Step& step) {
    const bool is_hold = is_catalog && (step.sort_key.starts_with(catalog_hold_mark) ||
                                        step.sort_key == catalog_spare_key);
    return step.action == wire::Action::read || (is_hold && step.action != wire::Action::clear);
  };
  const auto batch = wire::decode_batch(apply.arguments);
  if (!batch || !std::ranges::all_of(batch->steps, is_harmless)) return std::nullopt;
  return apply;
}

}  // namespace

service::FileRules file_rules() {
  return {.put = as_restored_block, .apply = as_allowed_call};
}

}  // namespace coterie::s3
