#include "node/s3/server/server.h"

#include <algorithm>
#include <chrono>

namespace coterie::s3 {

Server::Server(Context& context)
    : context_(context),
      second_(context.store.clock, context.store.timers, [this] { on_second(); }) {}

void Server::on_open(ConnectionId id, const StreamEnds& ends) {
  auto& connection = connections_[id] = std::make_unique<Connection>(context_, id, ends.theirs);
  if (is_draining_) connection->drain();
  second_.set(context_.store.clock.now() + std::chrono::seconds(1));
}

void Server::on_closed(ConnectionId id) {
  connections_.at(id)->on_closed();
  connections_.erase(id);
}

void Server::on_second() {
  for (const auto& [id, connection] : connections_) connection->on_second();
  if (!connections_.empty()) second_.set(context_.store.clock.now() + std::chrono::seconds(1));
}

void Server::drain() {
  is_draining_ = true;
  for (const auto& [id, connection] : connections_) connection->drain();
}

bool Server::is_drained() const {
  return std::ranges::all_of(connections_,
                             [](const auto& each) { return each.second->is_closed(); });
}

}  // namespace coterie::s3
