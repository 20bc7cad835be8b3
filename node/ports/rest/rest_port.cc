#include "node/ports/rest/rest_port.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/env/posix/system.h"
#include "node/ports/http/server.h"
#include "node/ports/rest/connection.h"
#include "node/ports/rest/formats/answers.h"
#include "node/shard/shard.h"

namespace coterie::rest {
namespace {

/// The state that the shards of a node share.
struct NodeState {
  accounts::Accounts& accounts;
  HostRules hosts;
  bool requires_tls = false;
  bool is_of_console = false;
  /// A register remembers each client that has changed it lately. So a node counts as one client.
  std::shared_ptr<service::ChangeNumbers> numbers =
      std::make_shared<service::ChangeNumbers>(random_bits());
};

/// The state that the connections of one shard share.
struct ShardState {
  ShardState(const NodeState& node, const Port::Parts& parts)
      : requests(parts.shard.make_local_client(node.is_of_console ? "console" : "http",
                                               random_bits(), node.numbers)),
        context{.loop = {parts.shard.clock(), parts.timers, parts.streams},
                .mailbox = parts.mailbox,
                .requests = *requests,
                .calls = parts.shard.shard_calls(),
                .finder = parts.shard.finder(),
                .accounts = node.accounts,
                .hosts = node.hosts,
                .random = Random(parts.seed),
                .self = parts.shard.options().node,
                .shard = parts.shard.options().shard,
                .view = [&shard = parts.shard]() -> const RingView& { return shard.view(); },
                .value_bytes = parts.shard.options().value_bytes,
                .unread_bytes = parts.shard.options().memory.unread_bytes,
                .memory = parts.shard.options().memory_gauge,
                .requires_tls = node.requires_tls,
                .port = node.is_of_console ? "admin" : "http"} {}

  std::unique_ptr<service::LocalClient> requests;
  Context context;
};

std::unique_ptr<PortServer> make_server(const NodeState& node, const Port::Parts& parts) {
  const auto state = std::make_shared<ShardState>(node, parts);
  return std::make_unique<http::Server>(
      state->context.loop, [state](ConnectionId id, const StreamEnds& ends) {
        return std::make_unique<Connection>(state->context, id, ends);
      });
}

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
  return {.setting = "http.listen",
          .address = *config.http.listen,
          .refusal =
              [](const Error& why) {
                return last_words({why, status_of(why)});
              },
          .make_server = [node](const Port::Parts& parts) { return make_server(*node, parts); }};
}

Port make_console_port(accounts::Accounts& accounts) {
  const auto node = std::make_shared<NodeState>(
      NodeState{.accounts = accounts, .hosts = HostRules(), .is_of_console = true});
  Port out;
  out.make_server = [node](const Port::Parts& parts) { return make_server(*node, parts); };
  return out;
}

}  // namespace coterie::rest
