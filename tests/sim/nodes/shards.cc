#include "tests/sim/nodes/shards.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "redis_formats/record_roles.h"
#include "storage/fakes/plain_files.h"
#include "tests/sim/env/clocks.h"
#include "tests/sim/env/worker.h"
#include "tests/sim/nodes/older.h"

namespace coterie::sim {
namespace {

constexpr std::size_t shard_mailbox_tasks = 4096;

}  // namespace

/// The parts of a shard. They are created in the same order as in ShardThread.
struct SimShards::Loop {
  Loop(SimWorld& world, NodeIndex node, Duration event_cost)
      : clock(world, node),
        timers(world, node),
        turns(world, event_cost),
        mailbox(world, node, shard_mailbox_tasks) {}

  SimClock clock;
  SimTimers timers;
  SimTurns turns;
  std::optional<PlainFiles> sorted_files;
  std::unique_ptr<RunTable> runs;
  std::unique_ptr<SimWorker> commit;
  std::unique_ptr<SimWorker> checkpoint;
  std::optional<SimPages> pages;
  std::unique_ptr<ShardLifecycle> life;
  std::unique_ptr<OlderProtocol> protocol;
  std::unique_ptr<SimTransport> transport;
  SimMailbox mailbox;
};

SimShards::SimShards(const Parts& parts, Options options, Random random)
    : parts_(parts), options_(std::move(options)), random_(random) {}

SimShards::~SimShards() = default;

void SimShards::start(ShardLifecycle::Options options, Mesh& mesh, OnOpened opened) {
  auto& world = parts_.network.world();
  auto& loop =
      *loops_.emplace_back(std::make_unique<Loop>(world, parts_.node, options_.event_cost));
  const bool posted =
      loop.mailbox.post([this, &loop, &mesh, options = std::move(options),
                         opened = std::move(opened)] { open(loop, options, mesh, opened); });
  check(posted, "a simulated node's mailboxes are long enough");
}

void SimShards::open(Loop& loop, ShardLifecycle::Options options, Mesh& mesh,
                     const OnOpened& opened) {
  auto& world = parts_.network.world();
  const ShardIndex shard = options.shard.shard;
  if (options_.has_runs) {
    // Small files and steps, so that a crash often comes in the middle of a merge.
    auto runs =
        RunTable::open(parts_.disk, loop.sorted_files.emplace(parts_.disk, &world.entries_read()),
                       {.directory = std::string(table_prefix) + std::to_string(shard.value),
                        .merges = {.file_bytes = 4000, .step_bytes = 1500}});
    if (!runs) return opened(std::unexpected(runs.error()));
    loop.runs = *std::move(runs);
  }
  Table& table =
      loop.runs != nullptr ? static_cast<Table&>(*loop.runs) : *parts_.tables[shard.value];
  loop.commit = std::make_unique<SimWorker>(world, parts_.node, parts_.disk);
  loop.checkpoint = std::make_unique<SimWorker>(world, parts_.node, parts_.disk);
  if (options_.has_cold_reads)
    loop.pages.emplace(world, parts_.node, table, parts_.disk, loop.clock);
  options.shard.upkeep.handoff.book = options_.hints;
  options.shard.coordinator.functions = options_.port.functions;
  if (options_.brakes)
    options.shard.memory_gauge = {[this] { return random_.chance(0.01); }, nullptr};
  options.store = options_.store;
  options.store.directory = std::string(log_prefix) + std::to_string(shard.value);
  options.store.values_directory = std::string(values_prefix) + std::to_string(shard.value);
  options.run_note = std::string(run_prefix) + std::to_string(shard.value);
  options.boot = options_.boot;
  auto life = ShardLifecycle::open(
      {.roles = redis::record_roles,
       .clock = loop.clock,
       .timers = loop.timers,
       .turns = loop.turns,
       .files = parts_.disk,
       .table = table,
       .commit = *loop.commit,
       .checkpoint = *loop.checkpoint,
       .pages = loop.pages ? &loop.pages->pool : nullptr,
       .mesh = mesh,
       .log = parts_.log,
       .connect = [this, &loop](Shard& serving) -> Transport& { return connect(loop, serving); }},
      std::move(options), random_.fork());
  if (!life) return opened(std::unexpected(life.error()));
  loop.life = *std::move(life);
  // The reads of the recovery do not count, because the shard has no clients yet.
  world.entries_read() = 0;
  opened(loop.life->own_log());
}

Transport& SimShards::connect(Loop& loop, Shard& shard) {
  const auto& make_task = options_.port.make_task;
  if (make_task) shard.add(make_task(shard, loop.timers, parts_.log));
  loop.protocol = std::make_unique<OlderProtocol>(shard);
  loop.protocol->set_older(options_.is_older);
  loop.transport = std::make_unique<SimTransport>(parts_.network, parts_.node, *loop.protocol);
  loop.protocol->attach(*loop.transport);
  return *loop.protocol;
}

bool SimShards::post(ShardIndex shard, std::move_only_function<void(ShardLifecycle&)> task) {
  auto& loop = *loops_[shard.value];
  return loop.mailbox.post([&loop, task = std::move(task)]() mutable {
    if (loop.life != nullptr) task(*loop.life);
  });
}

void SimShards::end(std::function<void()> ended) {
  if (loops_.empty()) return ended();
  ended_ = std::move(ended);
  loops_to_end_ = loops_.size();
  for (const auto& loop : loops_) {
    const bool posted = loop->mailbox.post([this, &loop = *loop] {
      if (loop.life == nullptr) return on_ended();
      loop.life->close([this] { on_ended(); });
    });
    check(posted, "a simulated node's mailboxes are long enough");
  }
}

void SimShards::on_ended() {
  if (--loops_to_end_ > 0) return;
  // The shard that has ended last is still in the call that led here.
  const bool posted = parts_.control.post([this] {
    const auto ended = std::exchange(ended_, nullptr);
    if (ended == nullptr) return;
    drop();
    ended();
  });
  check(posted, "a simulated node's mailboxes are long enough");
}

void SimShards::adopt(ShardIndex shard, SimSocket socket) {
  auto& loop = *loops_[shard.value];
  (void)loop.mailbox.post([this, &loop, shard, socket = std::move(socket)]() mutable {
    if (loop.transport == nullptr) return;
    const auto ours = loop.life->shard()->hello(shard);
    if (auto taken = loop.transport->adopt(std::move(socket), ours); !taken) {
      parts_.log.warn("shard", taken.error().message);
    }
  });
}

void SimShards::drop() {
  destroyed_before_ = destroyed_copies();
  loops_.clear();
  ended_ = nullptr;
}

const RunTable* SimShards::runs(ShardIndex shard) const {
  return shard.value < loops_.size() ? loops_[shard.value]->runs.get() : nullptr;
}

bool SimShards::are_serving() const {
  return !loops_.empty() && std::ranges::all_of(loops_, [](const auto& loop) {
    return loop->life != nullptr && loop->life->shard() != nullptr;
  });
}

Shard* SimShards::shard(ShardIndex shard) const {
  if (shard.value >= loops_.size()) return nullptr;
  const auto& life = loops_[shard.value]->life;
  return life == nullptr ? nullptr : life->shard();
}

const LogStore* SimShards::store(ShardIndex shard) const {
  if (shard.value >= loops_.size()) return nullptr;
  const auto& life = loops_[shard.value]->life;
  return life == nullptr ? nullptr : &life->store();
}

void SimShards::set_older(bool older) {
  options_.is_older = older;
  for (const auto& loop : loops_) {
    if (loop->protocol != nullptr) loop->protocol->set_older(older);
  }
}

std::uint64_t SimShards::destroyed_copies() const {
  std::uint64_t count = destroyed_before_;
  for (std::uint16_t i = 0; i < static_cast<std::uint16_t>(loops_.size()); ++i) {
    const Shard* running = shard(ShardIndex{i});
    if (running != nullptr) count += running->copies().counters().destroyed_copies;
  }
  return count;
}

}  // namespace coterie::sim
