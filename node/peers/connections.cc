#include "node/peers/connections.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"

namespace coterie {
namespace {

/// The reconnect delay that a node sends to its clients when it shuts down. A restart takes about
/// this long.
constexpr std::uint32_t come_back_ms = 1000;

}  // namespace

void Connections::on_open(ConnectionId connection, const wire::Hello& theirs) {
  auto& known = all_[connection];
  known.role = theirs.role;
  known.node = theirs.node;
  known.features = theirs.features;
  if (theirs.role == wire::Role::peer)
    transport_->limit_frames(connection, wire::large_frame_bytes);
  if (guard_ != nullptr && theirs.role != wire::Role::peer) guard_->on_open(connection);
  if (is_leaving_) send(connection, wire::encode(wire::GoAway{.retry_after_ms = come_back_ms}));
}

void Connections::on_closed(ConnectionId connection) {
  all_.erase(connection);
  if (guard_ != nullptr) guard_->on_closed(connection);
}

void Connections::open_inner(NodeId self, std::function<void(Bytes)> take) {
  all_[inner] = {
      .role = wire::Role::peer, .node = self, .features = wire::own_features, .load = {}};
  take_inner_ = std::move(take);
}

Connections::Connection* Connections::find(ConnectionId connection) {
  const auto found = all_.find(connection);
  return found == all_.end() ? nullptr : &found->second;
}

const NodeId* Connections::peer(ConnectionId connection) {
  const auto* found = find(connection);
  return found != nullptr && found->role == wire::Role::peer ? &found->node : nullptr;
}

std::size_t Connections::frame_limit(ConnectionId connection) {
  const auto* found = find(connection);
  const bool takes_large = found != nullptr && (found->features & wire::large_frames_feature) != 0;
  return takes_large ? wire::large_frame_bytes : limits::frame_bytes;
}

void Connections::send(ConnectionId connection, Bytes&& frame) {
  if (connection == inner) return take_inner_(std::move(frame));
  answered_bytes_ += frame.size();
  if (answered_bytes_ > std::min(limits::unread_look_bytes, unread_bytes_ / 8)) bound_unread();
  // If sending fails on a connection that is still open, the send queue is full, so hang up.
  if (transport_->send(connection, std::move(frame)) || !all_.contains(connection)) return;
  hang_up(connection);
}

void Connections::say_goodbye() {
  is_leaving_ = true;
  std::vector<ConnectionId> told;
  for (const auto& [connection, of] : all_) {
    if (connection != inner) told.push_back(connection);
  }
  std::ranges::sort(told);
  for (const auto connection : told) {
    send(connection, wire::encode(wire::GoAway{.retry_after_ms = come_back_ms}));
  }
}

bool Connections::has_clients() const {
  return std::ranges::any_of(
      all_, [](const auto& entry) { return entry.second.role == wire::Role::client; });
}

void Connections::hang_up(ConnectionId connection) {
  transport_->close(connection);
  on_closed(connection);
}

/// Limits the memory used by answers that clients have not read yet. If the limit is exceeded,
/// closes the connections with the most unread bytes first, so that clients that keep reading stay
/// connected.
void Connections::bound_unread() {
  answered_bytes_ = 0;
  std::size_t together = 0;
  std::vector<std::pair<std::size_t, ConnectionId>> unread;
  for (const auto& [connection, of] : all_) {
    if (of.role != wire::Role::client) continue;
    unread.emplace_back(transport_->queued_bytes(connection), connection);
    together += unread.back().first;
  }
  if (together <= unread_bytes_) return;
  std::ranges::sort(unread);
  for (; together > unread_bytes_; unread.pop_back()) {
    const auto [bytes, connection] = unread.back();
    together -= bytes;
    hang_up(connection);
    ++cut_off_;
  }
}

}  // namespace coterie
