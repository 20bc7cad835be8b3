#include "node/process/listeners.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string>
#include <utility>

#include "base/env/uv/look_up.h"
#include "base/env/uv/uv_byte_streams.h"
#include "node/process/node_tls.h"

namespace coterie {
namespace {

/// While the node starts, this many clients of other protocols wait for it, each for this long.
/// Some client libraries give up for good if a new connection begins with an error.
constexpr std::size_t early_sockets_most = 256;
constexpr auto early_patience = std::chrono::seconds(2);
constexpr auto early_look = std::chrono::milliseconds(10);
/// Members may dial a new node before it knows that it was joined. Up to this many such connections
/// wait for `early_patience`. There can be one for each pair of shards of two nodes.
constexpr std::size_t early_peers_most = 4096;

/// Returns the IP address to listen on. A host name is resolved only once, at startup.
Result<Address> to_listen_on(const std::string& setting, const Address& address) {
  const auto found = look_up(address);
  if (found) return found->front();
  return fail(found.error().code, setting + ": " + found.error().message +
                                      "; use 0.0.0.0 to listen on all addresses of this machine");
}

}  // namespace

Listeners::Listeners(const Parts& parts)
    : parts_(parts),
      gossip_transport_(parts.loop, parts.lifecycle.control(),
                        {.tls = tls_at("gossip", parts.tls), .cut = parts.cut}),
      early_alarm_(parts.loop.clock(), parts.loop.timers(), [this] { look_at_early_sockets(); }),
      peers_alarm_(parts.loop.clock(), parts.loop.timers(), [this] { check_early_peers(); }) {}

Result<void> Listeners::open(const Config::Doors& at) {
  const auto gossip_at = to_listen_on("listen.gossip", at.gossip);
  const auto peer_at = to_listen_on("listen.peer", at.peer);
  const auto client_at = to_listen_on("listen.client", at.client);
  for (const auto* address : {&gossip_at, &peer_at, &client_at}) {
    if (!*address) return std::unexpected(address->error());
  }
  auto datagrams = UvDatagrams::open(parts_.loop, *gossip_at, parts_.lifecycle.control());
  if (!datagrams) return std::unexpected(datagrams.error());
  datagrams_ = *std::move(datagrams);
  datagrams_->obey(parts_.cut);
  const UvListener::Options for_nodes{.tls = tls_at("peer", parts_.tls), .is_for_nodes = true};
  auto gossip = UvListener::listen(
      parts_.loop, *gossip_at, [this](GreetedSocket socket) { on_gossip_hello(std::move(socket)); },
      for_nodes);
  if (!gossip) return std::unexpected(gossip.error());
  gossip_ = *std::move(gossip);
  auto peer = UvListener::listen(
      parts_.loop, *peer_at, [this](GreetedSocket socket) { on_peer_hello(std::move(socket)); },
      for_nodes);
  if (!peer) return std::unexpected(peer.error());
  peer_ = *std::move(peer);
  descriptors_in_use_ = descriptor_use();
  const auto most = descriptors_in_use_.most;
  const auto for_clients =
      std::min<std::uint64_t>(most - descriptors_kept(most), std::numeric_limits<int>::max());
  auto client = UvListener::listen(
      parts_.loop, *client_at,
      [this](GreetedSocket socket) { on_data_hello(std::move(socket), wire::Role::client); },
      {.descriptors = static_cast<int>(for_clients), .tls = tls_at("client", parts_.tls)});
  if (!client) return std::unexpected(client.error());
  client_ = *std::move(client);
  return open_ports(static_cast<int>(for_clients));
}

Result<void> Listeners::open_ports(int descriptors) {
  for (std::size_t index = 0; index < parts_.shards.ports().size(); ++index) {
    const Port& port = parts_.shards.ports()[index];
    const std::string section = port.setting.substr(0, port.setting.find('.'));
    auto addresses = port.further;
    addresses.insert(addresses.begin(), {port.setting, port.address});
    for (const auto& [setting, address] : addresses) {
      const auto at = to_listen_on(setting, address);
      if (!at) return std::unexpected(at.error());
      auto listener = UvListener::listen(
          parts_.loop, *at,
          [this, index](GreetedSocket socket) { on_port_socket(index, std::move(socket)); },
          {.descriptors = descriptors,
           .foreign_refusal = port.refusal,
           .tls = tls_at(section, parts_.tls),
           .port = section});
      if (!listener) {
        return fail(listener.error().code, setting + ": " + listener.error().message);
      }
      ports_.push_back(*std::move(listener));
      parts_.log.info("node", setting + ": the node listens on " + at->text());
    }
  }
  return {};
}

void Listeners::on_port_socket(std::size_t port, GreetedSocket socket) {
  if (parts_.lifecycle.serves_ports()) return parts_.shards.adopt(port, std::move(socket));
  early_sockets_.push_back({port, std::move(socket), parts_.loop.clock().now() + early_patience});
  look_at_early_sockets();
}

void Listeners::look_at_early_sockets() {
  const Instant now = parts_.loop.clock().now();
  for (; !early_sockets_.empty(); early_sockets_.pop_front()) {
    EarlySocket& first = early_sockets_.front();
    if (parts_.lifecycle.serves_ports()) {
      parts_.shards.adopt(first.port, std::move(first.socket));
      continue;
    }
    if (now < first.until && early_sockets_.size() <= early_sockets_most) {
      return early_alarm_.set(now + early_look);
    }
    const Error why{.code = ErrorCode::unavailable,
                    .message = "the node is still starting; try again later"};
    close_with(std::move(first.socket), parts_.shards.ports()[first.port].refusal(why));
  }
}

void Listeners::on_peer_hello(GreetedSocket socket) {
  // If the queue is full, refuse this connection. Writes are waiting on the older ones.
  if (socket.theirs.view().role != wire::Role::peer || early_peers_.size() >= early_peers_most) {
    return on_data_hello(std::move(socket), wire::Role::peer);
  }
  early_peers_.push_back(
      {.socket = std::move(socket), .until = parts_.loop.clock().now() + early_patience});
  check_early_peers();
}

void Listeners::check_early_peers() {
  const Instant now = parts_.loop.clock().now();
  for (; !early_peers_.empty(); early_peers_.pop_front()) {
    EarlySocket& first = early_peers_.front();
    if (parts_.lifecycle.is_newcomer() && now < first.until) {
      return peers_alarm_.set(now + early_look);
    }
    on_data_hello(std::move(first.socket), wire::Role::peer);
  }
}

void Listeners::close_to_shards() {
  client_.reset();
  for (const auto& port : ports_) port->stop_listening();
  early_sockets_.clear();
  early_peers_.clear();
  peer_.reset();
}

void Listeners::on_gossip_hello(GreetedSocket socket) {
  const Control& control = parts_.lifecycle.control();
  if (auto admitted = control.admits(socket.theirs.view()); !admitted) {
    return refuse(std::move(socket), admitted.error());
  }
  if (auto taken = gossip_transport_.adopt(std::move(socket), control.hello()); !taken) {
    parts_.log.warn("gossip", taken.error().message);
  }
}

void Listeners::on_data_hello(GreetedSocket socket, wire::Role role) {
  const auto shard = parts_.lifecycle.admit(socket.theirs.view(), role);
  if (!shard) return refuse(std::move(socket), shard.error());
  parts_.shards.adopt(*shard, std::move(socket));
}

/// Counts the open file descriptors on another thread, because counting can take several
/// milliseconds.
void Listeners::look_at_descriptors() {
  const auto use = std::make_shared<DescriptorUse>();
  counter_.submit([use] { *use = descriptor_use(); },
                  [this, use] {
                    descriptors_in_use_ = *use;
                    tell_of_descriptors();
                  });
}

void Listeners::tell_of_descriptors() {
  DescriptorWatch::Counts counts;
  std::vector doors = {client_.get(), peer_.get(), gossip_.get()};
  for (const auto& port : ports_) doors.push_back(port.get());
  for (const auto* door : doors) {
    if (door == nullptr) continue;
    counts.refused += door->counters().refused;
    counts.failed += door->counters().failed;
    if (door->counters().failed > 0) counts.why = door->counters().last_failure;
  }
  const auto line = descriptor_watch_.look(parts_.loop.clock().now(), descriptors_in_use_, counts);
  if (line) parts_.log.warn("node", *line);
}

}  // namespace coterie
