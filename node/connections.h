#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "base/env/transport.h"
#include "base/ids.h"
#include "base/wire/messages.h"
#include "node/coordinator/admission.h"

namespace coterie {

/// The connections that other nodes and clients have opened to a shard. Those that the shard has
/// opened itself are in PeerLinks. Used by one thread.
class Connections {
 public:
  struct Connection {
    wire::Role role = wire::Role::client;
    NodeId node;                 // the node at the other end; zero for clients
    std::uint64_t features = 0;  // the feature bits of the other end (base/wire/feature_bits.h)
    coordinator::Admission::Connection load;
  };

  void attach(Transport& transport) { transport_ = &transport; }
  void on_open(ConnectionId connection, const wire::Hello& theirs);
  void on_closed(ConnectionId connection) { all_.erase(connection); }
  /// Returns null if the connection has ended, or if this shard has opened it.
  [[nodiscard]] Connection* find(ConnectionId connection);
  /// Returns the node at the other end, or null if that is a client or the connection has ended.
  [[nodiscard]] const NodeId* peer(ConnectionId connection);

  /// Sends a frame. If the connection's queue is full, the connection is closed. The other side
  /// then sees that it has ended, and does not wait for an answer in vain.
  void send(ConnectionId connection, Bytes frame);
  /// Tells clients and nodes to send their requests to another node. Those that connect after this
  /// call are told, too.
  void say_goodbye();

  [[nodiscard]] std::size_t size() const { return all_.size(); }
  [[nodiscard]] bool has_clients() const;
  /// Number of clients that were disconnected because they did not read their answers.
  [[nodiscard]] std::uint64_t cut_off() const { return cut_off_; }

 private:
  void hang_up(ConnectionId connection);
  void bound_unread();

  Transport* transport_ = nullptr;
  std::unordered_map<ConnectionId, Connection> all_;
  bool is_leaving_ = false;
  std::size_t answered_bytes_ = 0;  // bytes of answers since the last call of bound_unread()
  std::uint64_t cut_off_ = 0;
};

}  // namespace coterie
