#include "client/core/goodbyes.h"

#include <utility>

#include "base/limits.h"

namespace coterie::client {

void Goodbyes::on_change_ended(const Call& call) {
  if (const auto* write = std::get_if<WriteCall>(&call.request)) {
    note(write->write.key.bucket, write->write.key.partition_key, call.is_in_doubt);
  } else if (const auto* apply = std::get_if<ApplyCall>(&call.request)) {
    note(apply->batch.bucket, apply->batch.partition_key, call.is_in_doubt);
  }
}

void Goodbyes::note(const std::string& bucket, const Bytes& partition_key, bool is_in_doubt) {
  auto& keys = is_in_doubt_[bucket];
  if (const auto known = keys.find(partition_key); known != keys.end()) {
    known->second = known->second || is_in_doubt;
  } else if (count_ < limits::client_goodbyes) {
    // A full list stays as it is. If it dropped an entry, it would lose the doubt, too.
    keys.emplace(partition_key, is_in_doubt);
    ++count_;
  }
}

std::vector<ApplyCall> Goodbyes::take() {
  std::vector<ApplyCall> calls;
  for (const auto& [bucket, keys] : std::exchange(is_in_doubt_, {})) {
    for (const auto& [key, is_in_doubt] : keys) {
      if (is_in_doubt) continue;
      calls.push_back({.batch = {.bucket = bucket, .partition_key = key},
                       .options = {},
                       .done = [](const Result<Applied>&) {},
                       .is_goodbye = true});
    }
  }
  count_ = 0;
  return calls;
}

}  // namespace coterie::client
