#pragma once

#include <map>
#include <memory>

#include "base/env/byte_streams.h"
#include "node/s3/server/connection.h"

namespace coterie::s3 {

/// The S3 connections of one shard.
class Server {
 public:
  explicit Server(Context& context);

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

  Context& context_;
  std::map<ConnectionId, std::unique_ptr<Connection>> connections_;
  bool is_draining_ = false;
  Alarm second_;
};

}  // namespace coterie::s3
