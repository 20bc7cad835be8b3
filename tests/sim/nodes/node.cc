#include "tests/sim/nodes/node.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "node/common/identity.h"
#include "node/process/recover_as.h"

namespace coterie::sim {
namespace {

constexpr std::size_t mailbox_tasks = 4096;

}  // namespace

/// The parts of a node that exist only while it runs. They are the same as in Node.
struct SimNode::Running {
  Running(SimNode& node, const Identity& identity)
      : clock(node.world_, node.index_),
        timers(node.world_, node.index_),
        mailbox(node.world_, node.index_, mailbox_tasks),
        worker(node.world_, node.index_, node.disk_),
        shards({.network = node.network_,
                .node = node.index_,
                .disk = node.disk_,
                .tables = node.tables_,
                .control = mailbox,
                .log = node.log_},
               {.hints = node.settings_.hints,
                .store = node.settings_.store,
                .has_cold_reads = node.settings_.has_cold_reads,
                .has_runs = node.settings_.has_runs,
                .brakes = node.settings_.brakes,
                .event_cost = node.settings_.event_cost,
                .boot = "boot " + std::to_string(node.boot_),
                .is_older = node.is_older_,
                .port = node.settings_.port},
               node.random_.fork()),
        random(node.random_.fork()),
        lifecycle({.clock = clock,
                   .timers = timers,
                   .mailbox = mailbox,
                   .files = node.disk_,
                   .worker = &worker,
                   .log = node.log_,
                   .shards = shards,
                   .close_doors =
                       [this] {
                         client_door.reset();
                         peer_door.reset();
                       },
                   .exit = [&node] { node.exit_soon(); }},
                  {.config = node.settings_.config,
                   .identity = identity,
                   .run = RunId{node.random_.next()},
                   .build = node.build_,
                   .gossip = {},
                   .has_data = node.has_data(),
                   .mark_keepers = node.settings_.mark_keepers,
                   .secret_bits = [&node] { return node.random_.next(); }},
                  random),
        gossip_transport(node.network_, node.index_, lifecycle.control()) {
    gossip_transport.pretend_tls(!node.settings_.config.tls.certificate.empty());
  }
  /// The shards call the lifecycle, so they must end before it is destroyed.
  ~Running() { shards.drop(); }

  SimClock clock;
  SimTimers timers;
  SimMailbox mailbox;
  SimWorker worker;
  SimShards shards;
  // This is drawn before the lifecycle's arguments, which compilers evaluate in different orders.
  Random random;
  Lifecycle lifecycle;
  SimTransport gossip_transport;
  std::unique_ptr<SimDatagrams> datagrams;
  std::unique_ptr<SimListener> gossip_door;
  std::unique_ptr<SimListener> peer_door;
  std::unique_ptr<SimListener> client_door;
};

SimNode::SimNode(SimNetwork& network, const Story& story, NodeIndex index, Settings settings)
    : network_(network),
      world_(network.world()),
      index_(index),
      name_("node " + std::to_string(index.value)),
      settings_(std::move(settings)),
      log_(story, name_),
      disk_(world_, index),
      random_(world_.fork_random()) {
  for (std::uint16_t i = 0; i < settings_.shards; ++i) {
    tables_.push_back(std::make_unique<SimTable>(world_, index_, disk_));
  }
}

SimNode::~SimNode() {
  if (running_ != nullptr) crash(Crash::process);
}

Result<void> SimNode::start() {
  check(running_ == nullptr, "a node is started once a run");
  if (is_restored_) {
    if (auto begun = begin_anew(id_); !begun) return begun;
  }
  auto identity = open_identity(disk_, settings_.shards, random_);
  if (!identity) return std::unexpected(identity.error());
  id_ = identity->node;
  auto& [keys, fill] = settings_.store.encryption;
  fill = [this](std::span<unsigned char> bytes) {
    for (unsigned char& byte : bytes) byte = static_cast<unsigned char>(random_.next());
  };
  if (settings_.changes_keys && random_.below(3) != 0) {
    // The earlier keys stay in the list, because an old copy of the disk may come back.
    fill(*keys.emplace(keys.begin()));
  }
  auto running = std::make_unique<Running>(*this, *identity);
  if (auto opened = running->lifecycle.control().open(); !opened) return opened;
  running_ = std::move(running);
  if (auto opened = open_doors(); !opened) {
    running_.reset();
    return opened;
  }
  log_.info("node", "started as " + short_name(id_));
  running_->lifecycle.start(running_->gossip_transport, *running_->datagrams);
  return {};
}

bool SimNode::has_data() {
  const auto names = disk_.list("");
  return names && std::ranges::any_of(*names, [](const std::string& name) {
           return name.starts_with(SimShards::log_prefix);
         });
}

Result<void> SimNode::open_doors() {
  auto& run = *running_;
  const auto& doors = settings_.config.doors;
  const Control& control = run.lifecycle.control();
  auto datagrams = SimDatagrams::open(network_, index_, doors.gossip, run.lifecycle.control());
  if (!datagrams) return std::unexpected(datagrams.error());
  run.datagrams = *std::move(datagrams);
  auto gossip =
      SimListener::listen(network_, index_, doors.gossip, [&run, &control, this](SimSocket socket) {
        if (auto admitted = control.admits(socket.theirs.view()); !admitted) {
          return refuse(std::move(socket), admitted.error());
        }
        if (auto taken = run.gossip_transport.adopt(std::move(socket), control.hello()); !taken) {
          log_.warn("gossip", taken.error().message);
        }
      });
  if (!gossip) return std::unexpected(gossip.error());
  run.gossip_door = *std::move(gossip);
  auto peer = SimListener::listen(network_, index_, doors.peer, [this](SimSocket socket) {
    on_data_hello(std::move(socket), wire::Role::peer);
  });
  if (!peer) return std::unexpected(peer.error());
  run.peer_door = *std::move(peer);
  auto client = SimListener::listen(network_, index_, doors.client, [this](SimSocket socket) {
    on_data_hello(std::move(socket), wire::Role::client);
  });
  if (!client) return std::unexpected(client.error());
  run.client_door = *std::move(client);
  return {};
}

void SimNode::on_data_hello(SimSocket socket, wire::Role role) {
  const auto shard = running_->lifecycle.admit(socket.theirs.view(), role);
  if (!shard) return refuse(std::move(socket), shard.error());
  running_->shards.adopt(*shard, std::move(socket));
}

void SimNode::end_run() {
  destroyed_before_ = destroyed_copies();
  running_.reset();
}

std::uint64_t SimNode::destroyed_copies() const {
  return destroyed_before_ + (running_ == nullptr ? 0 : running_->shards.destroyed_copies());
}

bool SimNode::has_damaged_log() const {
  for (std::uint16_t i = 0; i < settings_.shards; ++i) {
    if (!running_->shards.store(ShardIndex{i})->status().damaged.empty()) return true;
  }
  return false;
}

void SimNode::set_older(bool older) {
  is_older_ = older;
  if (running_ != nullptr) running_->shards.set_older(older);
}

void SimNode::stop() {
  check(running_ != nullptr, "only what runs can stop");
  running_->lifecycle.stop();
}

/// Ends the process in an event of its own, because the node's parts are still in the call that led
/// here.
void SimNode::exit_soon() {
  // The event must belong to the world. An event of the node would be dropped when its run ends.
  const Life life = world_.life(index_);
  world_.schedule(world_.life(NodeIndex{0}), Duration{0}, "exit", [this, life] {
    if (world_.is_over(life)) return;
    log_.info("node", "exits");
    const auto& outcome = running_->lifecycle.outcome();
    is_restored_ = !outcome && outcome.error().code == ErrorCode::refused;
    const bool restarts = outcome && running_->lifecycle.wants_restart();
    const auto comeback = running_->lifecycle.comeback();
    world_.crash(index_, Crash::process);
    end_run();
    if (restarts && comeback && !begin_anew(comeback->member)) log_.error("node", "cannot recover");
    if (restarts && !start()) log_.error("node", "cannot start again");
    if (is_restored_) start_later();
  });
}

bool SimNode::is_ready() const {
  return running_ != nullptr && !running_->lifecycle.is_stopping() &&
         running_->lifecycle.is_serving() && running_->shards.are_serving();
}

bool SimNode::answers_though_restored() const {
  return running_ != nullptr && running_->lifecycle.control().restored() &&
         running_->shards.are_serving();
}

bool SimNode::is_broken() const {
  if (running_ == nullptr) return false;
  for (std::uint16_t i = 0; i < settings_.shards; ++i) {
    const auto* store = running_->shards.store(ShardIndex{i});
    if (store != nullptr && store->status().state == StoreState::stopped) return true;
  }
  return false;
}

void SimNode::order(topology::Order order, Control::Answered done) {
  running_->lifecycle.control().order(std::move(order), std::move(done));
}

void SimNode::flush(std::vector<BucketId> buckets, FlushOrders::Done done) {
  running_->lifecycle.control().flush(std::move(buckets), std::move(done));
}

void SimNode::order_keys(const KeyOrder& order, KeysAnswered done) {
  running_->lifecycle.control().order_keys(order, std::move(done));
}

void SimNode::propose(std::shared_ptr<const Epoch> next, Control::Decided done) {
  proposed_.insert(next->number().number);
  running_->lifecycle.control().propose(std::move(next), std::move(done));
}

std::shared_ptr<const RingView> SimNode::view() const {
  return running_ == nullptr ? nullptr : running_->lifecycle.control().view();
}

std::shared_ptr<const RingView> SimNode::fresh_view() const {
  return running_->lifecycle.control().look();
}

const RunTable* SimNode::runs(ShardIndex shard) const {
  return running_ == nullptr ? nullptr : running_->shards.runs(shard);
}

ShardIndex SimNode::index_of(PartitionId partition) const {
  return ShardIndex{static_cast<std::uint16_t>(partition.value % settings_.shards)};
}

const Store& SimNode::store(PartitionId partition) const {
  check(is_ready(), "a store is looked at while it is open");
  return *running_->shards.store(index_of(partition));
}

Shard& SimNode::shard_of(PartitionId partition) const {
  return *running_->shards.shard(index_of(partition));
}

bool SimNode::has_unsynced() const {
  if (running_ == nullptr) return false;
  for (std::uint16_t i = 0; i < settings_.shards; ++i) {
    const auto* store = running_->shards.store(ShardIndex{i});
    if (store != nullptr && store->synced() < store->written()) return true;
  }
  return false;
}

ShardStatus SimNode::status(ShardIndex shard) const {
  return running_->shards.shard(shard)->status();
}

void SimNode::crash(Crash how) {
  check(running_ != nullptr, "only what runs can crash");
  log_.info("node", how == Crash::process ? "is killed" : "loses power");
  if (how != Crash::process) ++boot_;
  world_.crash(index_, how);
  end_run();
}

SimNode::Copy SimNode::copy() const {
  Copy out{.disk = disk_.snapshot(), .tables = {}};
  for (const auto& table : tables_) out.tables.push_back(table->snapshot());
  return out;
}

void SimNode::restore(const Copy& copy) {
  check(running_ == nullptr, "only what is down is restored");
  disk_.restore(*copy.disk);
  for (std::size_t i = 0; i < tables_.size(); ++i) tables_[i]->restore(copy.tables[i]);
}

void SimNode::wipe() {
  check(running_ == nullptr, "only what is down is wiped");
  disk_.restore({});
  for (const auto& table : tables_) table->clear();
  is_gone_ = true;
}

Result<void> SimNode::begin_anew(NodeId as) {
  check(running_ == nullptr, "only what is down begins anew");
  log_.info("node", "begins anew as " + short_name(as));
  disk_.restore({});
  for (const auto& table : tables_) table->clear();
  is_gone_ = false;
  const auto begun = coterie::begin_anew(disk_, {.node = as, .shards = settings_.shards});
  if (!begun) return std::unexpected(begun.error());
  is_restored_ = false;
  ++begun_anew_;
  return {};
}

/// Starts the node again after a while. An operator would do the same after reading the node's log.
void SimNode::start_later() {
  world_.schedule(world_.life(NodeIndex{0}), std::chrono::milliseconds(500), "begin anew", [this] {
    if (running_ != nullptr || !is_restored_) return;
    if (const auto started = start(); !started) log_.error("node", started.error().message);
  });
}

bool SimNode::is_sure(PartitionId partition) const {
  const auto* copy = std::as_const(shard_of(partition)).copies().copy(partition);
  return copy != nullptr && copy->state() == replica::CopyState::full;
}

bool SimNode::is_in_doubt(PartitionId partition) const {
  const auto* copy = std::as_const(shard_of(partition)).copies().copy(partition);
  return copy != nullptr && copy->is_in_doubt();
}

bool SimNode::has_copy(PartitionId partition) const {
  return shard_of(partition).copies().copy(partition) != nullptr;
}

ConfigurationNumber SimNode::heard(PartitionId partition) const {
  const auto* copy = std::as_const(shard_of(partition)).copies().copy(partition);
  return copy == nullptr ? ConfigurationNumber{0} : copy->configuration();
}

ConfigurationNumber SimNode::fenced(PartitionId partition) const {
  return shard_of(partition).copies().fenced(partition);
}

std::vector<NodeId> SimNode::covered(PartitionId partition) const {
  return shard_of(partition).streams().covered(partition);
}

ConfigurationNumber SimNode::covered_at(PartitionId partition) const {
  return shard_of(partition).streams().opened(partition);
}

bool SimNode::accept_doubts() {
  check(is_ready(), "people speak to those who listen");
  bool is_any = false;
  for (const auto partition : view()->epoch->partitions_of(id_)) {
    if (!is_in_doubt(partition)) continue;
    (void)shard_of(partition).anti_entropy().accept_loss(partition);
    is_any = true;
  }
  return is_any;
}

void SimNode::pause_purges(bool is_paused) {
  check(is_ready(), "purges are paused where shards run");
  for (std::uint32_t shard = 0; shard < settings_.shards; ++shard) {
    auto& purge = shard_of(PartitionId{shard}).purge();
    is_paused ? purge.pause() : purge.resume();
  }
}

void SimNode::start_scrubs() {
  check(is_ready(), "what is walked over is open");
  for (std::uint32_t shard = 0; shard < settings_.shards; ++shard) {
    (void)shard_of(PartitionId{shard}).scrub().start();
  }
}

bool SimNode::is_scrubbed() const {
  if (!is_ready()) return false;
  for (std::uint16_t shard = 0; shard < settings_.shards; ++shard) {
    const auto now = status(ShardIndex{shard});
    if (now.scrub.walk || now.anti_entropy.damaged_waiting > 0) return false;
  }
  return true;
}

}  // namespace coterie::sim
