#pragma once

#include "base/env/transport.h"

namespace coterie::sim {

/// Makes a node behave like one with an older version of the program, to test rolling upgrades.
/// This class stands between a shard and its transport. In each ReplicaWrite that the node sends or
/// receives, it keeps only the fields of the first protocol version.
class OlderProtocol final : public Transport, public TransportHandler {
 public:
  explicit OlderProtocol(TransportHandler& handler) : handler_(handler) {}
  /// Call this once, before anything else.
  void attach(Transport& transport) { transport_ = &transport; }
  /// Switches the removal of newer fields on or off. At first it is off.
  void set_older(bool older) { is_older_ = older; }

  ConnectionId dial(const Address& to, const wire::Hello& ours) override {
    return transport_->dial(to, ours);
  }
  [[nodiscard]] bool send(ConnectionId connection, Bytes&& frame) override;
  void close(ConnectionId connection) override { transport_->close(connection); }
  [[nodiscard]] std::size_t queued_bytes(ConnectionId connection) const override {
    return transport_->queued_bytes(connection);
  }
  void pause_reading(ConnectionId connection, bool paused) override {
    transport_->pause_reading(connection, paused);
  }
  void limit_frames(ConnectionId connection, std::size_t bytes) override {
    transport_->limit_frames(connection, bytes);
  }

  void on_open(ConnectionId connection, const wire::Hello& theirs) override {
    handler_.on_open(connection, theirs);
  }
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId connection, const Error& why) override {
    handler_.on_closed(connection, why);
  }

 private:
  TransportHandler& handler_;
  Transport* transport_ = nullptr;
  bool is_older_ = false;
};

}  // namespace coterie::sim
