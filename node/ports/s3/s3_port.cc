#include "node/ports/s3/s3_port.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/env/posix/system.h"
#include "node/ports/http/server.h"
#include "node/ports/s3/index/function.h"
#include "node/ports/s3/server/connection.h"
#include "node/ports/s3/store/collector.h"
#include "node/ports/s3/store/sweep.h"
#include "node/process/node.h"
#include "node/shard/shard.h"

namespace coterie::s3 {
namespace {

/// The state that the shards of a node share.
struct NodeState {
  Config config;
  accounts::Accounts& accounts;
  OrderFileStore order;
  Log& log;
  IsOwnHost is_certified;
  Ledger ledger = {};
  /// An index remembers each client that has changed it lately. So a node counts as one client.
  std::shared_ptr<service::ChangeNumbers> numbers =
      std::make_shared<service::ChangeNumbers>(random_bits());
};

std::vector<std::string> domains_of(const Config& config) {
  std::vector<std::string> out = {"localhost"};
  for (const std::string& domain : config.s3.domains) out.push_back(host_of(domain));
  return out;
}

HostRules hosts_of(Config config) {
  auto& names = config.admin.allowed_hosts;
  names = {config.s3.listen->host};
  for (const std::string& domain : config.s3.domains)
    names.insert(names.end(), {domain, "*." + domain});
  return host_rules(config, machine_name());
}

StoreOpener::Create creation_on(NodeState& node, std::shared_ptr<Mailbox> mailbox) {
  return [&node, mailbox = std::move(mailbox)](std::function<void(const Result<void>&)> done) {
    node.order([mailbox, done = std::move(done)](const Result<void>& result) {
      // If the mailbox is full, the opener's time runs out.
      (void)mailbox->post([done, result] { done(result); });
    });
  };
}

/// The background work of the file store on one shard.
class FileUpkeep final : public ShardTask {
 public:
  FileUpkeep(NodeState& node, const Parts& parts)
      : requests_(parts.shard.make_background_client(parts.seed, node.numbers)),
        store_{*requests_,
               parts.shard.clock(),
               parts.timers,
               {.garbage_wait = std::chrono::seconds(node.config.s3.garbage_wait_seconds)}},
        sweep_(store_, parts.shard, node.ledger),
        disk_look_(parts.shard.clock(), parts.timers,
                   [this, &node, &shard = parts.shard] { look_at_disk(shard, node.ledger); }) {
    disk_look_.set(parts.shard.clock().now() + limits::s3_collector_pause);
    const auto view = [&shard = parts.shard]() -> const RingView& { return shard.view(); };
    if (parts.shard.options().shard.value == 0) {
      collector_.emplace(store_, parts.shard.options().node, view, node.ledger, node.log);
    }
  }

 private:
  void look_at_disk(Shard& shard, Ledger& ledger) {
    const Instant now = shard.clock().now();
    if (file_store_in(*shard.view().epoch) && shard.store().status().state == StoreState::read_only)
      ledger.note_full_disk(now);
    disk_look_.set(now + limits::s3_collector_pause);
  }

  std::unique_ptr<service::LocalClient> requests_;
  StoreParts store_;
  Sweep sweep_;
  Alarm disk_look_;
  std::optional<Collector> collector_;
};

/// The state that the S3 connections of one shard share.
struct ShardFiles {
  ShardFiles(NodeState& node, const Port::Parts& parts)
      : requests(parts.shard.make_local_client("s3", parts.seed, node.numbers)),
        store{*requests, parts.shard.clock(), parts.timers},
        hasher(parts.make_worker("hash " + std::to_string(parts.shard.options().shard.value),
                                 limits::s3_hash_threads_a_shard)),
        context{
            .store = store,
            .streams = parts.streams,
            .hasher = *hasher,
            .accounts = node.accounts,
            .ledger = node.ledger,
            .hosts = hosts_of(node.config),
            .is_certified = node.is_certified,
            .domains = domains_of(node.config),
            .random = Random(parts.seed),
            .opener = {store, [&shard = parts.shard]() -> const RingView& { return shard.view(); },
                       creation_on(node, parts.mailbox)},
            .memory = parts.shard.options().memory} {}

  std::unique_ptr<service::LocalClient> requests;
  StoreParts store;
  std::unique_ptr<Worker> hasher;
  Context context;
};

std::unique_ptr<PortServer> make_server(NodeState& node, const Port::Parts& parts) {
  const auto files = std::make_shared<ShardFiles>(node, parts);
  return std::make_unique<http::Server>(
      http::Loop{parts.shard.clock(), parts.timers, parts.streams},
      [files](ConnectionId id, const StreamEnds& ends) {
        return std::make_unique<Connection>(files->context, id, ends);
      });
}

}  // namespace

FileService make_file_service(const Config& config, accounts::Accounts& accounts,
                              OrderFileStore order, Log& log, IsOwnHost is_certified) {
  const auto node =
      std::make_shared<NodeState>(config, accounts, std::move(order), log, std::move(is_certified));
  std::optional<Port> port;
  if (config.s3.listen) {
    port =
        Port{.setting = "s3.listen",
             .address = *config.s3.listen,
             .refusal = [](const Error& why) { return last_words(failure_of(why)); },
             .make_server = [node](const Port::Parts& parts) { return make_server(*node, parts); }};
  }
  return {.port = std::move(port),
          .upkeep =
              [node](const ShardTask::Parts& parts) {
                return std::make_unique<FileUpkeep>(*node, parts);
              },
          .function = index_function(),
          .status = [node] { return node->ledger.status(); }};
}

}  // namespace coterie::s3
