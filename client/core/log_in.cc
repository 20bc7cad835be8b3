#include "client/core/log_in.h"

#include <algorithm>
#include <utility>

#include "base/host.h"
#include "base/limits/account_limits.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"

namespace coterie::client {

LogIns::LogIns(Account account, Timers& timers, ClientCore& handler)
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
  if (const auto trusted = check_trust(connection, theirs); !trusted)
    return give_up(connection, trusted.error());
  const TimerId timer = timers_.start(limits::log_in_time, [this, connection] {
    give_up(connection, {.code = ErrorCode::unavailable,
                         .message = "the node did not answer the log-in in time"});
  });
  waiting_[connection] = {.theirs = OwnedHello(theirs), .timer = timer};
  // A failure to send is reported later through on_closed().
  (void)transport_->send(connection,
                         wire::encode(wire::LogIn{account_.user, account_.password}, {}));
}

Result<void> LogIns::check_trust(ConnectionId connection, const wire::Hello& theirs) const {
  const Address* address = handler_.address_of(connection);
  if (address == nullptr) return fail(ErrorCode::refused, "the connection is no longer needed");
  if (handler_.options().keeps_password_local && !is_loopback_host(address->host)) {
    return fail(ErrorCode::refused,
                address->text() +
                    " would get the password in plain; name the cluster's authority (Coterie's "
                    "tools: --tls-authority FILE)");
  }
  // The client's hello names no node, so a stranger cannot just repeat a member's id.
  const Ring& ring = handler_.known_ring();
  const auto& ids = handler_.options().seed_ids;
  const bool is_listed = ids.empty() || std::ranges::count(ids, to_hex(theirs.node)) > 0;
  const bool is_seed = is_listed && handler_.is_seed(*address);
  const bool is_ours = ring.epoch == nullptr ? is_seed
                                             : theirs.cluster == ring.epoch->cluster() &&
                                                   (is_seed || ring.node(theirs.node) != nullptr);
  if (is_ours) return {};
  return fail(ErrorCode::refused, "another node answers at " + address->text() +
                                      "; it is not of this cluster, and gets no password");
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
  give_up(connection, wire::to_error(*refusal));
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
