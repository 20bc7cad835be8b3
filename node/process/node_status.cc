// The methods of Node that report its status and handle operators' orders.

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/env/posix/system.h"
#include "base/env/tls/tls.h"
#include "base/limits.h"
#include "node/process/node.h"

namespace coterie {
namespace {

constexpr auto status_patience = std::chrono::seconds(2);

}  // namespace

bool Node::ask_status(std::function<void(NodeStatus)> done) {
  return loop_.mailbox().post([this, done = std::move(done)]() mutable {
    collect_status(status_patience, std::move(done));
  });
}

bool Node::order(topology::Order order, Control::Answered done) {
  return loop_.mailbox().post([this, order = std::move(order), done = std::move(done)]() mutable {
    if (lifecycle_.is_stopping()) return done(fail(ErrorCode::closed, "the node is stopping"));
    lifecycle_.control().order(std::move(order), std::move(done));
  });
}

void Node::report_activity_with(std::string (*describe)(const NodeStatus&)) {
  lifecycle_.control().survey().set_activity([this, describe](const NodeSurvey::OnActivity& done) {
    collect_status(limits::activity_patience / 2,
                   [describe, done](const NodeStatus& status) { done(describe(status)); });
  });
}

bool Node::ask_activity(activity::Survey::Done done) {
  return loop_.mailbox().post([this, done = std::move(done)]() mutable {
    survey_.ask(lifecycle_.control().look().get(), std::move(done));
  });
}

bool Node::order_keys(KeyOrder order, KeysAnswered done) {
  return loop_.mailbox().post([this, order, done = std::move(done)]() mutable {
    if (lifecycle_.is_stopping()) return done(fail(ErrorCode::unavailable, "the node is stopping"));
    lifecycle_.control().order_keys(order, std::move(done));
  });
}

void Node::collect_status(Duration patience, std::function<void(NodeStatus)> done) {
  const Control& control = lifecycle_.control();
  const Control::Options& options = lifecycle_.options();
  const auto status = std::make_shared<NodeStatus>();
  status->node = options.identity.node;
  status->run = options.run;
  status->build = options.build;
  status->uptime = loop_.clock().now() - started_;
  status->config = options.config;
  status->view = control.look();
  status->blockers = control.blockers();
  status->silences = control.silences();
  status->double_trouble = control.double_trouble();
  status->shards_total = options.identity.shards;
  status->changes = control.changes();
  status->gossip = control.gossip_counters();
  status->clock = control.clock_status();
  status->local_health = control.gossip().local_health_multiplier();
  status->resident_bytes = resident_bytes();
  status->disk_free_bytes = files_->free_bytes().value_or(0);
  status->descriptors = listeners_.descriptors();
  std::error_code unknown;
  const auto space = std::filesystem::space(options.config.node.data_directory, unknown);
  status->disk_total_bytes = unknown ? 0 : space.capacity;
  status->started = started_wall_;
  status->process = activity::measure_process();
  status->control_traffic = thread_traffic();
  if (tls_ != nullptr) status->tls = tls_->status();
  const auto finish = [status, done = std::move(done)](std::vector<ShardStatus> shards) {
    std::ranges::sort(shards, {}, &ShardStatus::shard);
    status->shards = std::move(shards);
    done(std::move(*status));
  };
  if (!lifecycle_.is_serving()) return finish({});
  lifecycle_.ask_shards<ShardStatus>([](const Shard& shard) { return shard.status(); }, patience,
                                     finish);
}

}  // namespace coterie
