#include "client/core/log_in.h"

#include <utility>

#include "base/account_limits.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"

namespace coterie::client {

LogIns::LogIns(Account account, Timers& timers, TransportHandler& handler)
    : account_(std::move(account)), timers_(timers), handler_(handler) {}

void LogIns::stop() {
  for (const auto& [connection, waiting] : std::exchange(waiting_, {}))
    timers_.cancel(waiting.timer);
}

void LogIns::on_open(ConnectionId connection, const wire::Hello& theirs) {
  // Skip the log-in if the node's version does not support accounts. Such a node would not
  // recognize the log-in frame and would close the connection.
  if (account_.user.empty() || (theirs.features & wire::accounts_feature) == 0) {
    return handler_.on_open(connection, theirs);
  }
  const TimerId timer = timers_.start(limits::log_in_time, [this, connection] {
    give_up(connection, {.code = ErrorCode::unavailable,
                         .message = "the node did not answer the log-in in time"});
  });
  waiting_[connection] = {.theirs = OwnedHello(theirs), .timer = timer};
  // A failure to send is reported later through on_closed().
  (void)transport_->send(connection,
                         wire::encode(wire::LogIn{account_.user, account_.password}, {}));
}

void LogIns::on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
  if (!waiting_.contains(connection)) return handler_.on_frame(connection, header, body);
  if (header.kind == wire::Kind::log_in_reply) {
    const auto ended = waiting_.extract(connection);
    timers_.cancel(ended.mapped().timer);
    was_accepted_ = true;
    return handler_.on_open(connection, ended.mapped().theirs.view());
  }
  if (header.kind != wire::Kind::error) {
    return give_up(connection, {.code = ErrorCode::unavailable, .message = "the node is stopping"});
  }
  const auto refusal = wire::decode<wire::ErrorReply>(body);
  if (!refusal) return give_up(connection, refusal.error());
  if (was_accepted_ && refusal->code == ErrorCode::unauthenticated) {
    return give_up(connection,
                   {.code = refusal->code,
                    .message = "the cluster no longer accepts the user \"" + account_.user +
                               "\": the user was deleted or disabled, or has another password"});
  }
  give_up(connection, {.code = refusal->code,
                       .message = Bytes(refusal->message),
                       .retry_after_ms = refusal->retry_after_ms});
}

void LogIns::on_closed(ConnectionId connection, const Error& why) {
  if (const auto ended = waiting_.extract(connection)) timers_.cancel(ended.mapped().timer);
  handler_.on_closed(connection, why);
}

void LogIns::give_up(ConnectionId connection, const Error& why) {
  transport_->close(connection);
  on_closed(connection, why);
}

}  // namespace coterie::client
