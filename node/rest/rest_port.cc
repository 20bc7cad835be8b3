#include "node/rest/rest_port.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/env/posix/system.h"
#include "node/http/server.h"
#include "node/rest/connection.h"
#include "node/rest/formats/answers.h"
#include "node/shard/shard.h"

namespace coterie::rest {
namespace {

/// The state that the shards of a node share.
struct NodeState {
  accounts::Accounts& accounts;
  HostRules hosts;
  bool requires_tls = false;
  /// A register remembers each client that has changed it lately. So a node counts as one client.
  std::shared_ptr<service::ChangeNumbers> numbers =
      std::make_shared<service::ChangeNumbers>(random_bits());
};

class ShardServer final : public PortServer {
 public:
  ShardServer(const NodeState& node, const Port::Parts& parts)
      : requests_(parts.shard.make_local_client("http", random_bits(), node.numbers)),
        calls_(parts),
        context_{.loop = {parts.shard.clock(), parts.timers, parts.streams},
                 .mailbox = parts.mailbox,
                 .requests = *requests_,
                 .calls = calls_,
                 .accounts = node.accounts,
                 .hosts = node.hosts,
                 .random = Random(parts.seed),
                 .self = parts.shard.options().node,
                 .view = [&shard = parts.shard]() -> const RingView& { return shard.view(); },
                 .value_bytes = parts.shard.options().value_bytes,
                 .unread_bytes = parts.shard.options().memory.unread_bytes,
                 .memory = parts.shard.options().memory_gauge,
                 .requires_tls = node.requires_tls},
        server_(context_.loop, [this](ConnectionId id, const StreamEnds& ends) {
          return std::make_unique<Connection>(context_, id, ends);
        }) {}

  void drain() override { server_.drain(); }
  [[nodiscard]] bool is_drained() const override { return server_.is_drained(); }
  void on_open(ConnectionId id, const StreamEnds& ends) override { server_.on_open(id, ends); }
  void on_bytes(ConnectionId id, BytesView bytes) override { server_.on_bytes(id, bytes); }
  void on_input_end(ConnectionId id) override { server_.on_input_end(id); }
  void on_sent(ConnectionId id) override { server_.on_sent(id); }
  void on_closed(ConnectionId id) override { server_.on_closed(id); }

 private:
  std::unique_ptr<service::LocalClient> requests_;
  FeedCalls calls_;
  Context context_;
  http::Server server_;
};

HostRules hosts_of(Config config, IsOwnHost is_certified) {
  config.admin.allowed_hosts = config.http.allowed_hosts;
  if (config.http.listen) config.admin.allowed_hosts.push_back(config.http.listen->host);
  HostRules out = host_rules(config, machine_name());
  out.also_accept(std::move(is_certified));
  return out;
}

}  // namespace

Port make_port(const Config& config, accounts::Accounts& accounts, IsOwnHost is_certified) {
  const Config::Tls& tls = config.tls;
  const bool requires_tls = tls.mode == TlsMode::require && !tls.public_certificate.empty() &&
                            std::ranges::count(tls.public_ports, "http") > 0;
  const auto node = std::make_shared<NodeState>(
      NodeState{accounts, hosts_of(config, std::move(is_certified)), requires_tls});
  return {
      .setting = "http.listen",
      .address = *config.http.listen,
      .refusal =
          [](const Error& why) {
            return last_words({why, status_of(why.code)});
          },
      .make_server =
          [node](const Port::Parts& parts) { return std::make_unique<ShardServer>(*node, parts); }};
}

}  // namespace coterie::rest
