#include "node/process/node.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/env/posix/network_cut.h"
#include "base/env/posix/system.h"
#include "base/env/tls/tls.h"
#include "base/env/version.h"
#include "base/limits.h"
#include "base/limits/tls_limits.h"
#include "node/common/cluster_name.h"
#include "node/process/node_memory.h"
#include "node/process/node_tls.h"
#include "node/process/private_files.h"
#include "node/process/recover_command.h"

namespace coterie {
namespace {

constexpr auto status_patience = std::chrono::seconds(2);

/// Returns null unless `cluster-admin local` has started this node.
Result<std::shared_ptr<const NetworkCut>> open_network_cut(const Config& config) {
  const char* path = std::getenv(network_cut_variable);
  if (path == nullptr) return nullptr;
  return NetworkCut::open(path, config.doors.gossip.port);
}

}  // namespace

std::uint16_t shards_wanted(const Config& config, bool is_new) {
  if (config.node.shards != 0) return static_cast<std::uint16_t>(config.node.shards);
  // For an existing data directory, return 0, which means: keep the shard count that the directory
  // was created with.
  if (!is_new) return 0;
  CgroupLimits most = cgroup_limits();
  if (config.limits.memory_bytes != 0) most.memory_bytes = config.limits.memory_bytes;
  return default_shards(usable_cores(), most);
}

Result<std::unique_ptr<PosixFileSystem>> open_data_directory(const Config& config) {
  auto files = PosixFileSystem::open(config.node.data_directory);
  if (!files) {
    return fail(files.error().code, "node.data_directory: " + files.error().message +
                                        "; choose a directory that this user can create and write");
  }
  return files;
}

Result<std::unique_ptr<Node>> Node::open(Config config, const RecordRoles& roles, Ports ports,
                                         Log& log, Purpose purpose) {
  std::error_code unknown;
  const auto where = std::filesystem::absolute(config.node.data_directory, unknown);
  log.info("node", "the data directory is " + where.lexically_normal().string());
  if (boot_id().empty()) {
    log.warn("node",
             "/proc/sys/kernel/random/boot_id cannot be read, so this node treats each crash as a "
             "power loss and first compares its copies of interval buckets; if you wrote the "
             "systemd unit yourself, remove ProcSubset=pid");
  }
  auto tls = load_node_tls(config, &log);
  if (!tls) return std::unexpected(tls.error());
  const auto cut = open_network_cut(config);
  if (!cut) return std::unexpected(cut.error());
  warn_of_key_file(config, log);
  auto files = open_data_directory(config);
  if (!files) return std::unexpected(files.error());
  auto lock = DirectoryLock::take(config.node.data_directory);
  if (!lock) return std::unexpected(lock.error());
  // Delete the file that reserves disk space, because the shards may need that space to start.
  give_up_ballast(**files);
  const auto names = (*files)->list("");
  if (!names) return std::unexpected(names.error());
  const bool is_new = std::ranges::find(*names, "identity") == names->end();
  // A node with data takes no part in founding a cluster, and cannot be joined to one.
  const bool has_data =
      purpose == Purpose::ask || std::ranges::any_of(*names, [](const std::string& name) {
        return name.starts_with(shard_prefix);
      });
  if (!has_data) reseal_secret_files(**files, config.storage.keys, log);
  const std::string host = machine_name();
  Random random(random_bits());
  auto identity = open_identity(**files, shards_wanted(config, is_new), random);
  if (!identity) return std::unexpected(identity.error());
  if (auto fits = check_memory(config, identity->shards); !fits)
    return std::unexpected(fits.error());
  if (auto begun = refill_given_up_shards(config, *identity, **files, log); !begun) {
    return std::unexpected(begun.error());
  }
  auto drives = Drives::open(config, *identity, log);
  if (!drives) return std::unexpected(drives.error());
  const MemoryPlan memory = choose_memory_plan(config, identity->shards, log);
  config.limits.in_flight_bytes = memory.in_flight_bytes;  // `cluster-admin config` shows it
  std::unique_ptr<Node> node(new Node({.config = std::move(config),
                                       .identity = *identity,
                                       .run = RunId{random_bits()},
                                       .build = build_name(),
                                       .gossip = {},
                                       .has_data = has_data,
                                       .host_name = is_node_name(host) ? host : ""},
                                      roles, std::move(ports), log, *std::move(files),
                                      *std::move(lock), *std::move(drives), *std::move(tls), *cut));
  node->shards_.set_memory(memory);
  Control& control = node->lifecycle_.control();
  if (auto opened = control.open(); !opened) return std::unexpected(opened.error());
  const bool belongs = !control.hello().cluster.is_zero();
  if (auto kept = keep_cluster_name(*node->files_, node->config().cluster.name, belongs); !kept) {
    return std::unexpected(kept.error());
  }
  if (auto opened = node->listeners_.open(node->config().doors); !opened) {
    return std::unexpected(opened.error());
  }
  return node;
}

Node::Node(Control::Options options, const RecordRoles& roles, Ports ports, Log& log,
           std::unique_ptr<PosixFileSystem> files, DirectoryLock lock, Drives drives,
           std::shared_ptr<Tls> tls, const std::shared_ptr<const NetworkCut>& cut)
    : log_(log),
      files_(std::move(files)),
      lock_(std::move(lock)),
      drives_(std::move(drives)),
      tls_(std::move(tls)),
      started_(loop_.clock().now()),
      worker_(loop_, "control files"),
      shards_(loop_, drives_, roles, std::move(ports), tls_at("peer", tls_), cut, log),
      lifecycle_(lifecycle_parts(), std::move(options), Random(random_bits())),
      listeners_({.loop = loop_,
                  .lifecycle = lifecycle_,
                  .shards = shards_,
                  .log = log_,
                  .tls = tls_,
                  .cut = cut}) {}

/// The shards use the Lifecycle object, so they must be stopped before it is destroyed.
Node::~Node() {
  shards_.close();
}

Lifecycle::Parts Node::lifecycle_parts() {
  return {
      .clock = loop_.clock(),
      .timers = loop_.timers(),
      .mailbox = loop_.mailbox(),
      .files = *files_,
      .worker = &worker_,
      .log = log_,
      .shards = shards_,
      .close_doors = [this] { listeners_.close_to_shards(); },
      .exit = [this] { loop_.stop(); },
      .look_at_machine = [this] { look_at_machine(); },
      .on_shards_opened =
          [this](std::function<void()> done) {
            // The worker may be writing the gossip keys, so no other thread may touch their file.
            worker_.submit([&files = *files_, keys = config().storage.keys,
                            &log = log_] { reseal_secret_files(files, keys, log); },
                           std::move(done));
          },
      .obstacle = [this] { return obstacle_ ? obstacle_() : ""; },
      .disk_free =
          [this](std::function<void(std::uint64_t)> done) {
            measurements_.refresh(
                [this, then = std::move(done)] { then(measurements_.space().available); });
          },
      .on_action =
          [this](const autopilot::Action& action) {
            if (note_action_) note_action_(action);
          },
      .review =
          [this](const RingView& view) { return review_ ? review_(view) : ViewVerdict::serve; }};
}

Result<void> Node::run() {
  const Identity& identity = lifecycle_.options().identity;
  log_.info("node", "node " + to_hex(identity.node) + ", " + std::to_string(identity.shards) +
                        " shards, listens for clients on " + config().doors.client.text());
  if (tls_ != nullptr) log_expiry_daily();
  lifecycle_.start(listeners_.gossip_transport(), listeners_.datagrams());
  loop_.run();
  return lifecycle_.outcome();
}

void Node::stop() {
  const bool posted = loop_.mailbox().post([this] { lifecycle_.stop_after_delay(); });
  if (!posted) loop_.stop();
}

Result<void> Node::read_files_again() {
  if (tls_ == nullptr) return {};
  return reload_node_tls(*tls_, log_);
}

void Node::watch_tls_files(std::function<void(const Result<void>&)> done) {
  if (tls_ == nullptr) return;
  if (!tls_worker_) tls_worker_.emplace(loop_, "tls files");
  loop_.timers().start(limits::tls_look_interval, [this, tell = std::move(done)] {
    const auto look = [tls = tls_, &log = log_, tell] {
      if (const auto result = follow_node_tls(*tls, log)) tell(*result);
    };
    tls_worker_->submit(look, [this, tell] { watch_tls_files(tell); });
  });
}

void Node::log_expiry_daily() {
  log_next_expiry(*tls_, log_);
  loop_.timers().start(std::chrono::days(1), [this] { log_expiry_daily(); });
}

void Node::look_at_machine() {
  listeners_.look_at_descriptors();
  FileJobs& jobs = lifecycle_.control().files();
  if (!lifecycle_.has_begun() || !jobs.is_idle()) return;
  const auto keep = [](FileSystem& files) {
    keep_ballast(files);
    return Result<void>();
  };
  jobs.run(keep, [](const Result<void>&) {});
}

bool Node::post_to(PartitionId partition, std::move_only_function<void(Shard&)> task) {
  return loop_.mailbox().post([this, partition, task = std::move(task)]() mutable {
    // Drop the task if the shards are not running, for example before the first epoch or after
    // shutdown.
    if (!lifecycle_.has_begun()) return;
    const std::uint32_t shards = lifecycle_.options().identity.shards;
    (void)lifecycle_.post(ShardIndex{static_cast<std::uint16_t>(partition.value % shards)},
                          std::move(task));
  });
}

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

bool Node::flush(std::vector<BucketId> buckets, FlushOrders::Done done) {
  return loop_.mailbox().post(
      [this, buckets = std::move(buckets), done = std::move(done)]() mutable {
        if (lifecycle_.is_stopping())
          return done(fail(ErrorCode::unavailable, "the node is stopping"));
        lifecycle_.control().flush(std::move(buckets), std::move(done));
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

bool Node::advise(Autopilot::Advised done) {
  return loop_.mailbox().post([this, done = std::move(done)]() mutable {
    if (lifecycle_.is_stopping()) return done(fail(ErrorCode::unavailable, "the node is stopping"));
    lifecycle_.control().advise(std::move(done));
  });
}

void Node::collect_status(Duration patience, std::function<void(NodeStatus)> done) {
  measurements_.refresh(
      [this, timeout = patience, then = std::move(done)] { fill_status(timeout, then); });
}

void Node::fill_status(Duration timeout, std::function<void(NodeStatus)> done) {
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
  status->fence_obstacle = control.fence_obstacle();
  status->shards_total = options.identity.shards;
  status->changes = control.changes();
  status->names = control.names();
  status->open_orders = control.open_orders();
  status->autopilot_holds = control.autopilot_holds();
  status->gossip = control.gossip_counters();
  status->clock = control.clock_status();
  status->local_health = control.gossip().local_health_multiplier();
  status->resident_bytes = measurements_.resident_bytes();
  status->descriptors = listeners_.descriptors();
  const auto space = measurements_.space();
  status->disk_free_bytes = space.available;
  status->disk_total_bytes = space.capacity;
  status->unused_folders = measurements_.unused_folders();
  status->started = started_wall_;
  status->process = measurements_.process();
  if (const std::uint64_t stated = options.config.limits.memory_bytes; stated != 0) {
    status->process.memory_limit_bytes = std::min(status->process.memory_limit_bytes, stated);
  }
  status->control_traffic = thread_traffic();
  if (tls_ != nullptr) status->tls = tls_->status();
  if (report_files_) status->files = report_files_();
  if (report_accounts_) status->accounts = report_accounts_();
  status->obstacle = lifecycle_.obstacle();
  const auto finish = [status, done = std::move(done)](std::vector<ShardStatus> shards) {
    std::ranges::sort(shards, {}, &ShardStatus::shard);
    status->shards = std::move(shards);
    done(std::move(*status));
  };
  if (!lifecycle_.is_serving()) return finish({});
  lifecycle_.ask_shards<ShardStatus>([](const Shard& shard) { return shard.status(); }, timeout,
                                     finish);
}

}  // namespace coterie
