#pragma once

#include <functional>
#include <map>
#include <memory>

#include "node/common/port.h"
#include "node/ports/http/connection.h"

namespace coterie::http {

/// The connections of one port on one shard.
class Server final : public PortServer {
 public:
  /// Makes a connection. What it captures outlives all connections.
  using Open = std::function<std::unique_ptr<Connection>(ConnectionId, const StreamEnds&)>;

  Server(const Loop& loop, Open open);

  /// Closes each connection after one more answer, or if it is idle after limits::http_stop_grace.
  void drain() override;
  [[nodiscard]] bool is_drained() const override;

  void on_open(ConnectionId id, const StreamEnds& ends) override;
  void on_bytes(ConnectionId id, BytesView bytes) override { connections_.at(id)->on_bytes(bytes); }
  void on_input_end(ConnectionId id) override { connections_.at(id)->on_input_end(); }
  void on_sent(ConnectionId id) override { connections_.at(id)->on_sent(); }
  void on_closed(ConnectionId id) override;

 private:
  void on_second();
  void end_grace();

  const Clock& clock_;
  Open open_;
  std::map<ConnectionId, std::unique_ptr<Connection>> connections_;
  bool is_draining_ = false;
  Alarm second_;
  Alarm grace_;
};

}  // namespace coterie::http
