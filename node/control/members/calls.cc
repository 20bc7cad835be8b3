#include "node/control/members/calls.h"

#include <utility>
#include <vector>

#include "base/wire/codec.h"
#include "base/wire/peer_errors.h"

namespace coterie {
namespace {

constexpr auto idle_time = std::chrono::seconds(60);
constexpr unsigned unanswered_most = 4;

}  // namespace

Calls::~Calls() {
  for (auto& [id, pending] : pending_) timers_.cancel(pending.timer);
  for (auto& [address, link] : links_) timers_.cancel(link.idle);
}

Calls::Link& Calls::link_to(const Address& to) {
  auto found = links_.find(to);
  if (found == links_.end()) {
    found = links_.emplace(to, Link{.connection = transport_->dial(to, hello_())}).first;
    addresses_.emplace(found->second.connection, to);
  }
  timers_.cancel(found->second.idle);
  return found->second;
}

void Calls::call(const Address& to, const MakeFrame& make, Duration timeout, Done done) {
  Link& link = link_to(to);
  ++link.waiting;
  const std::uint64_t id = next_request_++;
  const bool sent = transport_->send(link.connection, make(id));
  const TimerId timer =
      timers_.start(sent ? patience(timeout) : Duration{0}, [this, id] { on_timeout(id); });
  pending_.emplace(id,
                   Pending{.connection = link.connection, .timer = timer, .done = std::move(done)});
}

std::map<Address, Calls::Link>::iterator Calls::link_of(ConnectionId connection) {
  const auto address = addresses_.find(connection);
  return address == addresses_.end() ? links_.end() : links_.find(address->second);
}

/// Handles a request timeout, and closes the connection after several in a row. The other node may
/// have moved to a new machine with the same host name, which a new connection would reach.
void Calls::on_timeout(std::uint64_t request_id) {
  const ConnectionId connection = pending_.at(request_id).connection;
  finish(request_id, fail(ErrorCode::unavailable, "it did not answer in time"));
  const auto link = link_of(connection);
  if (link == links_.end() || ++link->second.unanswered < unanswered_most) return;
  transport_->close(connection);
  static_cast<void>(
      on_closed(connection, {.code = ErrorCode::unavailable, .message = "it does not answer"}));
}

void Calls::finish(std::uint64_t request_id, Result<Reply> reply) {
  const auto found = pending_.find(request_id);
  if (found == pending_.end()) return;
  Pending pending = std::move(found->second);
  pending_.erase(found);
  timers_.cancel(pending.timer);
  now_idle(pending.connection);
  pending.done(std::move(reply));
}

void Calls::now_idle(ConnectionId connection) {
  const auto link = link_of(connection);
  if (link == links_.end() || --link->second.waiting > 0) return;
  link->second.idle = timers_.start(idle_time, [this, connection] {
    const auto found = link_of(connection);
    if (found == links_.end() || found->second.waiting > 0) return;
    transport_->close(connection);
    links_.erase(found);
    addresses_.erase(connection);
  });
}

NodeId Calls::node_at(const Address& address) const {
  const auto link = links_.find(address);
  return link == links_.end() ? NodeId{} : link->second.node;
}

bool Calls::on_open(ConnectionId connection, const wire::Hello& theirs) {
  const auto link = link_of(connection);
  if (link == links_.end()) return false;
  link->second.node = theirs.node;
  link->second.run = theirs.run;
  link->second.features = theirs.features;
  return true;
}

bool Calls::on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
  const auto found = pending_.find(header.request_id);
  if (found == pending_.end() || found->second.connection != connection) return false;
  const auto link = link_of(connection);
  if (link != links_.end()) link->second.unanswered = 0;
  if (header.kind == wire::Kind::error) {
    finish(header.request_id, std::unexpected(wire::decode_peer_error(body)));
  } else {
    Reply reply{.header = header, .body = body, .from = {}, .run = {}};
    if (link != links_.end()) {
      reply.from = link->second.node;
      reply.run = link->second.run;
      reply.features = link->second.features;
    }
    finish(header.request_id, reply);
  }
  return true;
}

bool Calls::on_closed(ConnectionId connection, const Error& why) {
  const auto link = link_of(connection);
  if (link == links_.end()) return false;
  timers_.cancel(link->second.idle);
  links_.erase(link);
  addresses_.erase(connection);
  std::vector<std::uint64_t> lost;
  for (const auto& [id, pending] : pending_) {
    if (pending.connection == connection) lost.push_back(id);
  }
  for (const auto id : lost) finish(id, fail(ErrorCode::unavailable, why.message, why.reason));
  return true;
}

}  // namespace coterie
