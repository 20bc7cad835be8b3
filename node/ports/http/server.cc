#include "node/ports/http/server.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace coterie::http {

Server::Server(const Loop& loop, Open open)
    : clock_(loop.clock),
      open_(std::move(open)),
      second_(loop.clock, loop.timers, [this] { on_second(); }),
      grace_(loop.clock, loop.timers, [this] { end_grace(); }) {}

void Server::on_open(ConnectionId id, const StreamEnds& ends) {
  auto& connection = connections_[id] = open_(id, ends);
  if (is_draining_) connection->on_stop();
  second_.set(clock_.now() + std::chrono::seconds(1));
}

void Server::on_closed(ConnectionId id) {
  connections_.at(id)->on_closed();
  connections_.erase(id);
}

void Server::on_second() {
  for (const auto& [id, connection] : connections_) connection->on_second();
  if (!connections_.empty()) second_.set(clock_.now() + std::chrono::seconds(1));
}

void Server::drain() {
  is_draining_ = true;
  for (const auto& [id, connection] : connections_) connection->on_stop();
  grace_.set(clock_.now() + limits::http_stop_grace);
}

void Server::end_grace() {
  for (const auto& [id, connection] : connections_) connection->close_if_idle();
  // A connection that is still sending an answer may become idle later.
  if (!connections_.empty()) grace_.set(clock_.now() + limits::http_stop_check);
}

bool Server::is_drained() const {
  return std::ranges::all_of(connections_,
                             [](const auto& each) { return each.second->is_closed(); });
}

}  // namespace coterie::http
