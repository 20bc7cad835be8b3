#include "client/core/retry_rules.h"

namespace coterie::client {

NextTry next_try(bool is_write, bool was_in_doubt, const TryFailure& failure) {
  const bool may_help = !failure.was_sent || retryable(failure.code);
  if (!is_write) return may_help ? NextTry::anywhere : NextTry::none;
  if (was_in_doubt) {
    // Do not retry if the node is unreachable. Its process has probably exited and lost the request
    // ids with which it detects duplicates, so a retry could execute the write twice.
    return failure.was_sent && may_help ? NextTry::same_node : NextTry::none;
  }
  if (!may_help) return NextTry::none;
  return leaves_in_doubt(failure) ? NextTry::same_node : NextTry::anywhere;
}

NextTry next_try(const Call& call, const TryFailure& failure, const Epoch& epoch) {
  // A refused log-in is tried at other nodes, because one node may not know a new password yet.
  constexpr std::uint32_t log_ins = 3;
  if (failure.code == ErrorCode::unauthenticated && call.tries >= log_ins) return NextTry::none;
  const NextTry next = next_try(call.is_bound(), call.is_in_doubt, failure);
  // Do not repeat a write at a fallback. The fallback may forward it to an owner that does not know
  // the request id, and that owner would store the write a second time.
  return next == NextTry::same_node && !asks_owner(call, epoch) ? NextTry::none : next;
}

}  // namespace coterie::client
