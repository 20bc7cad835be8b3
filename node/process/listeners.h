#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/uv/uv_datagrams.h"
#include "base/env/uv/uv_listener.h"
#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_transport.h"
#include "base/env/uv/uv_worker.h"
#include "base/log.h"
#include "node/config/config.h"
#include "node/process/descriptor_watch.h"
#include "node/process/lifecycle.h"
#include "node/process/shard_threads.h"

namespace coterie {

/// Listens at all doors of a node except the admin door. On each new connection, the two sides
/// first exchange a hello. Then the connection is handed to the Control object or to a shard. Used
/// by the control loop.
class Listeners {
 public:
  /// The objects that Listeners uses. All of them must outlive the Listeners object.
  struct Parts {
    UvLoop& loop;
    Lifecycle& lifecycle;
    ShardThreads& shards;
    Log& log;
    std::shared_ptr<Tls> tls;               ///< null without TLS
    std::shared_ptr<const NetworkCut> cut;  ///< null outside of local clusters
  };

  explicit Listeners(const Parts& parts);

  /// Starts listening. On failure, the error message explains the problem and how to fix it.
  [[nodiscard]] Result<void> open(const Config::Doors& at);
  /// Closes the doors for clients and the peer door. The gossip door stays open.
  void close_to_shards();

  [[nodiscard]] Transport& gossip_transport() { return gossip_transport_; }
  /// Returns the UDP socket of the gossip door. Call this only after open().
  [[nodiscard]] Datagrams& datagrams() { return *datagrams_; }

  /// Counts the open file descriptors on another thread, and warns if the count is near the limit.
  /// The result is available from descriptors() shortly afterwards.
  void look_at_descriptors();
  /// Returns the result of the last count of file descriptors.
  [[nodiscard]] const DescriptorUse& descriptors() const { return descriptors_in_use_; }

 private:
  [[nodiscard]] Result<void> open_ports(int descriptors);
  void on_port_socket(std::size_t port, GreetedSocket socket);
  void look_at_early_sockets();
  void on_peer_hello(GreetedSocket socket);
  void check_early_peers();
  void on_gossip_hello(GreetedSocket socket);
  void on_data_hello(GreetedSocket socket, wire::Role role);
  void tell_of_descriptors();

  Parts parts_;
  UvWorker counter_{parts_.loop, "descriptors"};
  UvTransport gossip_transport_;
  std::unique_ptr<UvDatagrams> datagrams_;
  std::unique_ptr<UvListener> gossip_;
  std::unique_ptr<UvListener> peer_;
  std::unique_ptr<UvListener> client_;
  std::vector<std::unique_ptr<UvListener>> ports_;
  /// A connection that has arrived before the node is ready to serve it.
  struct EarlySocket {
    std::size_t port = 0;  // the index of its Port; unused for a peer
    GreetedSocket socket;
    Instant until;
  };
  std::deque<EarlySocket> early_sockets_;
  Alarm early_alarm_;
  std::deque<EarlySocket> early_peers_;
  Alarm peers_alarm_;
  DescriptorWatch descriptor_watch_;
  DescriptorUse descriptors_in_use_;
};

}  // namespace coterie
