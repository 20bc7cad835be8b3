#pragma once

#include <functional>
#include <optional>

#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Returns the value of a key of a merging bucket, or nullopt if it has none.
[[nodiscard]] std::optional<wire::SiblingView> value_in(const wire::GetReply& reply);

using Answered = std::move_only_function<void(const Result<Answer>&)>;

/// Sends the get or the put that serves commands on one key of a merging database; see KeyRequest.
/// The commands were encoded by append_command(). `then` runs later, never from within this call.
/// The answer is valid only while `then` runs.
void run_on_merging_key(Context& context, BucketId bucket, Request request, Bytes commands,
                        Answered then);

}  // namespace coterie::redis
