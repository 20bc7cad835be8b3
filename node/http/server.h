#pragma once

#include <functional>
#include <map>
#include <memory>

#include "base/env/byte_streams.h"
#include "node/http/connection.h"

namespace coterie::http {

/// The connections of one port on one shard.
class Server {
 public:
  using Open = std::function<std::unique_ptr<Connection>(ConnectionId, const StreamEnds&)>;

  Server(const Loop& loop, Open open);

  /// Closes each connection after its current request.
  void drain();
  [[nodiscard]] bool is_drained() const;

  void on_open(ConnectionId id, const StreamEnds& ends);
  void on_bytes(ConnectionId id, BytesView bytes) { connections_.at(id)->on_bytes(bytes); }
  void on_input_end(ConnectionId id) { connections_.at(id)->on_input_end(); }
  void on_sent(ConnectionId id) { connections_.at(id)->on_sent(); }
  void on_closed(ConnectionId id);

 private:
  void on_second();

  const Clock& clock_;
  Open open_;
  std::map<ConnectionId, std::unique_ptr<Connection>> connections_;
  bool is_draining_ = false;
  Alarm second_;
};

}  // namespace coterie::http
