#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/env/transport.h"
#include "node/peers/bundles.h"
#include "ring/epoch.h"

namespace coterie {

/// Lies between a shard and its transport, and compresses the frames that carry records of
/// compressed buckets to other nodes (wire::Packed). All frames for other sites go into Bundles
/// instead. The rest of the shard sees only plain frames. Used by one thread.
class PackingTransport final : public Transport {
 public:
  struct Frame {
    wire::FrameHeader header;
    Bytes body;
  };

  PackingTransport(NodeId self, const Clock& clock, Timers& timers)
      : self_(self), bundles_(clock, timers) {}

  void attach(Transport& transport) {
    transport_ = &transport;
    bundles_.attach(transport);
  }
  void set_epoch(std::shared_ptr<const Epoch> epoch);
  void on_open(ConnectionId connection, const wire::Hello& theirs);
  void on_closed(ConnectionId connection) {
    able_.erase(connection);
    bundles_.remove(connection);
  }
  [[nodiscard]] bool is_node(ConnectionId connection) const { return able_.contains(connection); }
  /// Call this for each plain frame that arrives. Most answers do not name their bucket, so this
  /// notes the compression of the bucket that a request asks for.
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) {
    bundles_.on_frame(connection, header.kind);
    if (has_compression_) note_request(connection, header, body);
  }
  /// Returns the plain frame that a frame of kind `packed` stands for. Errors: refused if the other
  /// side has not announced such frames; any error of a malformed frame.
  [[nodiscard]] Result<Frame> unpack(ConnectionId connection, const wire::FrameHeader& header,
                                     BytesView body) const;
  /// Returns how many bytes less were sent because of compression.
  [[nodiscard]] std::uint64_t saved_bytes() const { return saved_bytes_ + bundles_.saved_bytes(); }

  [[nodiscard]] bool send(ConnectionId connection, Bytes&& frame) override;
  void close(ConnectionId connection) override {
    on_closed(connection);
    transport_->close(connection);
  }
  ConnectionId dial(const Address& to, const wire::Hello& ours) override {
    return transport_->dial(to, ours);
  }
  [[nodiscard]] std::size_t queued_bytes(ConnectionId connection) const override {
    return transport_->queued_bytes(connection);
  }
  [[nodiscard]] std::size_t arriving_bytes(ConnectionId connection) const override {
    return transport_->arriving_bytes(connection);
  }
  void pause_reading(ConnectionId connection, bool paused) override {
    transport_->pause_reading(connection, paused);
  }
  [[nodiscard]] Remote remote(ConnectionId connection) const override {
    return transport_->remote(connection);
  }
  void limit_frames(ConnectionId connection, std::size_t bytes) override {
    transport_->limit_frames(connection, bytes);
  }

 private:
  struct Request {
    ConnectionId connection;
    std::uint64_t id = 0;
    Compression method = Compression::none;
  };

  void note_request(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  [[nodiscard]] Request& slot(ConnectionId connection, std::uint64_t request_id);
  /// Returns the frame to send in place of `frame`, which may be `frame` itself.
  [[nodiscard]] Bytes pack(ConnectionId connection, Bytes frame);

  NodeId self_;
  Bundles bundles_;
  Transport* transport_ = nullptr;
  std::shared_ptr<const Epoch> epoch_;
  bool has_compression_ = false;
  std::map<ConnectionId, NodeId> able_;  // the connections to nodes that read compressed frames
  // Recent requests for compressed buckets. If a request loses its slot to another one, its answer
  // is sent plain.
  std::vector<Request> requests_;
  // A write goes to each owner with the same body, so the last result is used again.
  Bytes last_plain_;
  Bytes last_compressed_;
  Compression last_method_ = Compression::none;
  std::uint64_t saved_bytes_ = 0;
};

}  // namespace coterie
