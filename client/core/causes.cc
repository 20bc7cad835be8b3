#include "client/core/causes.h"

namespace coterie::client {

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
