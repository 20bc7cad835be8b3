#include "node/ports/redis/server/merging_requests.h"

#include <memory>
#include <optional>
#include <utility>

#include "node/ports/redis/merging/key_request.h"

namespace coterie::redis {

std::optional<wire::SiblingView> value_in(const wire::GetReply& reply) {
  return reply.siblings.empty() ? std::nullopt : std::optional(reply.siblings[0]);
}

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

}  // namespace coterie::redis
