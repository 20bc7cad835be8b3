#include "node/redis/server/merging_requests.h"

#include <memory>
#include <optional>
#include <utility>

#include "node/redis/merging/key_request.h"
#include "node/redis/merging/set_fold.h"

namespace coterie::redis {
namespace {

std::optional<wire::SiblingView> value_in(const wire::GetReply& reply) {
  return reply.siblings.empty() ? std::nullopt : std::optional(reply.siblings[0]);
}

void continue_fold(Context& context, BucketId bucket, std::unique_ptr<SetFold> fold,
                   Answered then) {
  const auto key = fold->next_key();
  if (!key) {
    context.timers.start({}, [ended = std::move(fold), tell = std::move(then)]() mutable {
      tell(Answer{.reply = ended->reply(), .replies = {ended->reply()}});
    });
    return;
  }
  context.requests.get({.key = {.bucket = bucket, .partition_key = *key}},
                       [&context, bucket, begun = std::move(fold),
                        tell = std::move(then)](const Result<wire::GetReply>& read) mutable {
                         if (!read) return tell(std::unexpected(read.error()));
                         begun->take(value_in(*read));
                         continue_fold(context, bucket, std::move(begun), std::move(tell));
                       });
}

}  // namespace

void run_on_merging_key(Context& context, BucketId bucket, Request request, Bytes commands,
                        Answered then) {
  const Clock& clock = context.clock;
  request.seed = context.random.next();
  auto planned = std::make_unique<KeyRequest>(request, std::move(commands), clock.wall_now());
  const wire::Key key{.bucket = bucket, .partition_key = planned->key()};
  if (planned->writes()) {
    const Bytes change = merging::encode(planned->change());
    context.requests.put({.key = key, .value = change, .is_change = true},
                         [&clock, sent = std::move(planned),
                          tell = std::move(then)](const Result<wire::PutReply>& written) mutable {
                           if (!written) return tell(std::unexpected(written.error()));
                           tell(sent->answer_outcomes(written->outcomes, clock.wall_now()));
                         });
  } else if (!key.partition_key.empty()) {
    context.requests.get({.key = key}, [&clock, sent = std::move(planned), tell = std::move(then)](
                                           const Result<wire::GetReply>& read) mutable {
      if (!read) return tell(std::unexpected(read.error()));
      tell(sent->answer_value(value_in(*read), clock.wall_now()));
    });
  } else {
    context.timers.start({},
                         [&clock, unsent = std::move(planned), tell = std::move(then)]() mutable {
                           tell(unsent->answer_value(std::nullopt, clock.wall_now()));
                         });
  }
}

void fold_merging_sets(Context& context, BucketId bucket, Version version, Bytes command,
                       Answered then) {
  continue_fold(context, bucket, std::make_unique<SetFold>(version, std::move(command)),
                std::move(then));
}

}  // namespace coterie::redis
