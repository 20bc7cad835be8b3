#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>

#include "base/env/transport.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/wire/messages.h"
#include "node/common/connection_load.h"
#include "node/peers/client_guard.h"

namespace coterie {

/// The connections that other nodes and clients have opened to a shard. Those that the shard has
/// opened itself are in PeerLinks. Used by one thread.
class Connections {
 public:
  struct Connection {
    wire::Role role = wire::Role::client;
    NodeId node;                 // the node at the other end; zero for clients
    std::uint64_t features = 0;  // the feature bits of the other end (base/wire/feature_bits.h)
    ConnectionLoad load;
  };

  /// Stands for code in this node that sends frames to Shard::on_frame(). No transport has this id.
  static constexpr ConnectionId inner{UINT64_MAX};

  Connections() = default;
  /// `unread_bytes` limits the answers that all clients together have not read yet.
  explicit Connections(std::size_t unread_bytes) : unread_bytes_(unread_bytes) {}

  void attach(Transport& transport) { transport_ = &transport; }
  [[nodiscard]] bool is_attached() const { return transport_ != nullptr; }
  void on_open(ConnectionId connection, const wire::Hello& theirs);
  void on_closed(ConnectionId connection);
  /// Opens the connection `inner`, which has the rights of a node. `take` gets its replies.
  void open_inner(NodeId self, std::function<void(Bytes)> take);
  /// Installs the access check for frames from clients. Call this before the first connection
  /// opens.
  void set_guard(std::unique_ptr<ClientGuard> guard) { guard_ = std::move(guard); }
  /// Returns true if the shard must not serve a client's frame, because the access check
  /// (ClientGuard) answers the frame itself. Frames from other nodes are never held back.
  [[nodiscard]] bool holds_back(ConnectionId connection, const wire::FrameHeader& header,
                                BytesView body) {
    if (guard_ == nullptr) return false;
    const Connection* from = find(connection);
    return from != nullptr && from->role != wire::Role::peer &&
           !guard_->lets_pass(connection, header, body);
  }
  [[nodiscard]] Transport& transport() { return *transport_; }
  /// Looks up an incoming connection. Returns null if the connection is closed or outgoing.
  [[nodiscard]] Connection* find(ConnectionId connection);
  /// Returns the node at the other end, or null if that is a client or the connection has ended.
  [[nodiscard]] const NodeId* peer(ConnectionId connection);

  /// Returns the size of the largest frame that the other end accepts.
  [[nodiscard]] std::size_t frame_limit(ConnectionId connection);
  /// Sends a frame. If the send queue is full, closes the connection instead, so that the other
  /// side does not wait for an answer that will never come.
  void send(ConnectionId connection, Bytes&& frame);
  /// Tells all connected clients and nodes to send their requests elsewhere. Any that connect later
  /// are told the same.
  void say_goodbye();
  void hang_up(ConnectionId connection);

  [[nodiscard]] std::size_t size() const { return all_.size() - all_.count(inner); }
  [[nodiscard]] bool has_clients() const;
  /// Number of clients that were disconnected because they did not read their answers.
  [[nodiscard]] std::uint64_t cut_off() const { return cut_off_; }

 private:
  void bound_unread();

  std::size_t unread_bytes_ = limits::unread_bytes_a_shard;
  Transport* transport_ = nullptr;
  std::unique_ptr<ClientGuard> guard_;
  std::unordered_map<ConnectionId, Connection> all_;
  std::function<void(Bytes)> take_inner_;
  bool is_leaving_ = false;
  // The reply bytes sent since the last check of how much memory the clients' unread answers use.
  std::size_t answered_bytes_ = 0;
  std::uint64_t cut_off_ = 0;
};

}  // namespace coterie
