#include "node/ports/rest/rest_port.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits/account_limits.h"
#include "node/ports/http/connection.h"
#include "node/ports/http/server.h"
#include "node/ports/rest/context.h"
#include "node/ports/rest/exchange.h"
#include "node/ports/rest/formats/answers.h"
#include "node/ports/rest/guard.h"
#include "node/shard/shard.h"

namespace coterie::rest {
namespace {

/// One connection of the HTTP port. It gives each request to an Exchange, and ends clients that do
/// not log in.
class Connection final : public http::Connection {
 public:
  Connection(Context& context, ConnectionId id, const StreamEnds& ends);
  ~Connection() override;

  void on_second() override;
  void drain() override;

 private:
  void open_request(http::Request request) override;
  void start_request() override;
  void advance_request() override { exchange_->advance(); }
  void refuse_request(const http::BadInput& input) override;
  void cancel_request() override { exchange_->cancel(); }
  void close_request() override;
  [[nodiscard]] Bytes last_words_for(const http::BadInput& input) const override;

  Context& context_;
  Guard guard_;
  bool is_stranger_ = false;
  std::int64_t strange_seconds_ = 0;
  unsigned strange_requests_ = 0;
  std::optional<Exchange> exchange_;
};

Connection::Connection(Context& context, ConnectionId id, const StreamEnds& ends)
    : http::Connection(context.loop, id, ends.theirs),
      context_(context),
      guard_(context, ends),
      is_stranger_(!guard_.has_user()) {
  if (!is_stranger_) return;
  auto& strangers = context_.strangers;
  if (strangers.size() >= limits::log_in_connections) {
    strangers.extract(strangers.begin()).mapped()->break_off();
  }
  strangers.emplace(id, this);
}

Connection::~Connection() {
  context_.strangers.erase(id());
  context_.senders.erase(id());
}

void Connection::on_second() {
  // The first second may be a short one.
  if (is_stranger_ && ++strange_seconds_ > limits::log_in_time.count()) return break_off();
  http::Connection::on_second();
}

void Connection::drain() {
  http::Connection::drain();
  if (exchange_) exchange_->hurry();
}

void Connection::open_request(http::Request request) {
  exchange_.emplace(context_, *this, guard_, std::move(request));
}

void Connection::start_request() {
  if (is_stranger_ && ++strange_requests_ >= limits::log_in_requests) drain();
  exchange_->start([this] {
    if (std::exchange(is_stranger_, false)) context_.strangers.erase(id());
  });
}

void Connection::refuse_request(const http::BadInput& input) {
  const Rejection rejection = rejection_of(input);
  exchange_->refuse(rejection.error, {}, rejection.status);
}

void Connection::close_request() {
  exchange_.reset();
  if (!context_.senders.empty()) context_.senders.erase(id());
}

Bytes Connection::last_words_for(const http::BadInput& input) const {
  Rejection rejection = rejection_of(input);
  if (is_stopping() && input.kind == http::BadInput::Kind::too_slow) {
    rejection.error.message = "this node is shutting down; send the request to another node";
  }
  return last_words(rejection);
}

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
                .sample_field =
                    [&shard = parts.shard](const Index& index, std::size_t field) {
                      return shard.indexes().sample(index, field);
                    },
                .value_bytes = parts.shard.options().value_bytes,
                .register_value_bytes = parts.shard.options().register_value_bytes,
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
