#include "node/coordinator/linearizable/apply_calls.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "base/limits.h"
#include "node/registers/outcomes.h"
#include "storage/records/key.h"

namespace coterie::coordinator {
namespace {

/// A register is sure to remember the answer to a call of this age.
constexpr std::chrono::milliseconds oldest_retry = limits::register_outcome_kept / 2;

}  // namespace

Result<void> check_call(const Applies::Start& start) {
  const wire::Apply& apply = start.apply;
  const registers::Function& function = start.function;
  if (function.run == nullptr) {
    return fail(ErrorCode::unsupported_version,
                "this node has no function \"" + Bytes(apply.function) + '"');
  }
  if (function.is_restore && !start.bucket.is_staging()) {
    return fail(ErrorCode::refused, "only a staging bucket takes the writes of a restore");
  }
  if (function.needs_transactions && !start.has_transactions) {
    return std::unexpected(Error{
        .code = ErrorCode::unavailable,
        .message = "transactions over several partition keys begin when all members are upgraded",
        .retry_after_ms = unavailable_retry_ms});
  }
  if (apply.key.partition_key.size() > limits::register_key_bytes) {
    return fail(ErrorCode::too_large, "a partition key of a linearizable bucket may have at most " +
                                          std::to_string(limits::register_key_bytes) + " bytes");
  }
  const bool only_reads = function.only_reads(apply.arguments);
  if (!only_reads && apply.id.is_zero()) {
    return fail(ErrorCode::invalid_argument, "a call that may change something needs an id");
  }
  // The answer to a goodbye is not stored, so its number does not matter.
  if (!only_reads && !function.ends_caller && !registers::is_change_number(apply.id.low)) {
    return fail(ErrorCode::invalid_argument,
                "the low half of a call's id must be from 1 to 2^64 - 2; count the calls from 1");
  }
  if (!only_reads && std::chrono::milliseconds(apply.age_ms) > oldest_retry) {
    return fail(ErrorCode::unknown_outcome,
                "the first try is too long ago to say whether it was executed");
  }
  return {};
}

registers::Call call_of(const Applies::Start& start, bool only_reads, const Now& now) {
  return {.function = &start.function,
          .arguments = Bytes(start.apply.arguments),
          .id = start.apply.id,
          .answered_through = start.apply.answered_through,
          .default_time_to_live_ms = static_cast<std::uint64_t>(start.bucket.default_ttl.count()),
          .revision_base = start.bucket.revision_base,
          .has_large_changes = start.has_large_changes,
          .only_reads = only_reads,
          .is_retry = start.apply.age_ms != 0,
          .was_sent_again = start.apply.age_ms != 0,
          .priority = milliseconds_of(now.wall) - start.apply.age_ms,
          .uses = start.uses};
}

wire::Apply retry_of(const registers::Call& call, BytesView key, const Now& now) {
  const KeyParts parts = decode_key(key).value_or(KeyParts{});
  wire::Apply out{.id = call.id,
                  .key = {.bucket = parts.bucket, .partition_key = parts.partition_key},
                  .function = call.function->name,
                  .arguments = call.arguments,
                  .answered_through = call.answered_through};
  if (!call.only_reads) {
    const auto age = static_cast<std::int64_t>(milliseconds_of(now.wall) - call.priority);
    out.age_ms = static_cast<std::uint32_t>(std::clamp<std::int64_t>(age, 1, UINT32_MAX));
    // The age does not grow while the request waits in the socket of a frozen node.
    out.not_after_ms = call.priority + static_cast<std::uint64_t>(oldest_retry.count());
  }
  return out;
}

}  // namespace coterie::coordinator
