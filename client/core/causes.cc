#include "client/core/causes.h"

#include <algorithm>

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
