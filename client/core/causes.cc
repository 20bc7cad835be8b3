#include "client/core/causes.h"

#include <algorithm>
#include <utility>

namespace coterie::client {

Error unknown_bucket(const std::string& name, const Epoch& epoch) {
  std::string known;
  for (const auto& bucket : epoch.buckets()) known += (known.empty() ? "" : ", ") + bucket.name;
  if (std::ranges::any_of(epoch.buckets(), &Bucket::holds_files)) {
    known +=
        ". S3 buckets are not among these. For their files, use an S3 client at the address of "
        "s3.listen: aws --endpoint-url URL s3 cp s3://BUCKET/KEY FILE";
  }
  return {.code = ErrorCode::unknown_bucket,
          .message = "there is no bucket \"" + name + "\"; the cluster has: " + known};
}

Error last_error_of(const Call& call) {
  if (call.was_last_sent || !call.last_sent_error) return *call.last_error;
  Error told = *call.last_sent_error;
  told.message += " (tried again elsewhere: " + call.last_error->message + ")";
  return told;
}

Error cannot_repeat(const Call& call) {
  return {.code = ErrorCode::unknown_outcome,
          .message = (call.last_sent_error ? call.last_sent_error->message : "no answer") +
                     "; the client cannot try it again, because the asked node has restarted or "
                     "the ring has changed"};
}

Error with_outcome(const Call& call, Error error) {
  // If an owner refuses a register change with a final error, we know that no earlier attempt was
  // executed either. Had one been executed, even by another owner, this owner would have recognised
  // the request as a retry. A refusal of the user comes before that check.
  const bool is_denied =
      error.code == ErrorCode::unauthenticated || error.code == ErrorCode::forbidden;
  const bool is_decided = call.change != 0 && error.code != ErrorCode::expired && !is_denied &&
                          executed(error.code) == Executed::no && !retryable(error.code);
  if (call.is_in_doubt && !is_decided) {
    error = {.code = ErrorCode::unknown_outcome,
             .message = "it is not known whether the write was executed (" + error.message +
                        (call.removes_range() ? "); you may repeat it"
                                              : "); read the key before writing it again"),
             .retry_after_ms = is_over_rate_limit(error) ? error.retry_after_ms : 0,
             .reason = error.reason};
  } else if (error.code == ErrorCode::io || error.code == ErrorCode::closed ||
             error.code == ErrorCode::unknown_outcome) {
    // Here it is certain that the call wrote nothing, but these error codes would suggest that it
    // might have. Report `unavailable` instead.
    error.code = ErrorCode::unavailable;
  }
  return error;
}

Error Causes::expiry(const Call& call) const {
  const bool has_left = call.state != Call::State::waiting || !call.asked.empty();
  const auto unreached = has_left ? std::nullopt : links_.unreached(call.target);
  std::string message = "no answer within the deadline";
  if (unreached) {
    message += "; " + unreached->message;
  } else if (call.last_error) {
    message += "; before that: " + last_error_of(call).message;
  }
  const bool was_unreachable = call.asked.empty() && call.last_error;
  return {.code = was_unreachable ? ErrorCode::unavailable : ErrorCode::expired,
          .message = std::move(message)};
}

void Causes::on_closed(const Error& why) {
  if (why.code == ErrorCode::unauthenticated) common_ = why;
}

Error Causes::explain(const Call& call, Error error) const {
  const bool is_symptom = error.code == ErrorCode::unavailable ||
                          error.code == ErrorCode::expired || error.code == ErrorCode::io ||
                          error.code == ErrorCode::closed ||
                          error.code == ErrorCode::unknown_outcome;
  if (!is_symptom) return error;
  if (common_ && !links_.has_open()) return *common_;
  // A wrong address is likely only if a running node names it, and no named address has worked.
  if (source_.is_connected() && links_.doubts_address(call.target)) {
    error.message +=
        ". If that node is running and clients must use another address, set advertise.client in "
        "its configuration";
  }
  return error;
}

}  // namespace coterie::client
