#pragma once

#include <functional>

#include "node/redis/formats/request.h"
#include "node/redis/server/context.h"

/// Sends the gets and puts that serve commands in a merging database. The commands were encoded by
/// append_command(). A callback runs later, never from within the call, and its answer is valid
/// only meanwhile.
namespace coterie::redis {

using Answered = std::move_only_function<void(const Result<Answer>&)>;

/// Runs commands whose keys are all equal; see KeyRequest.
void run_on_merging_key(Context& context, BucketId bucket, Request request, Bytes commands,
                        Answered then);
/// Runs one union, intersection or difference of several keys; see SetFold.
void fold_merging_sets(Context& context, BucketId bucket, Version version, Bytes command,
                       Answered then);

}  // namespace coterie::redis
