#include "node/process/shard_thread.h"

#include <chrono>
#include <filesystem>
#include <functional>
#include <limits>
#include <string>
#include <utility>

#include "base/env/posix/posix_file.h"
#include "base/env/posix/system.h"
#include "base/env/uv/uv_byte_streams.h"
#include "base/env/uv/uv_transport.h"
#include "base/env/uv/uv_worker.h"
#include "base/limits.h"
#include "node/process/idle_memory.h"
#include "node/process/node_memory.h"
#include "storage/lmdb/lmdb_files.h"
#include "storage/runs/run_table.h"

namespace coterie {
namespace {

/// Returns a function that reports the free disk space in bytes. The store calls that function
/// after every log write, so the result is cached and refreshed at most ten times a second.
std::function<std::uint64_t()> disk_free(const FileSystem& files, const Clock& clock) {
  return [&files, &clock, free = std::uint64_t{0}, until = Instant::min()]() mutable {
    if (const Instant now = clock.now(); now >= until) {
      free = files.free_bytes().value_or(std::numeric_limits<std::uint64_t>::max());
      until = now + std::chrono::milliseconds(100);
    }
    return free;
  };
}

Error too_many_connections() {
  return {.code = ErrorCode::overloaded,
          .message = "this shard has reached its limit of connections; try again later",
          .retry_after_ms = 1000};
}

/// Returns the error of a shard that cannot open. If its table is beyond repair and other nodes can
/// refill it, this notes that for the next start, and returns `unsure`.
std::unexpected<Error> give_up_if(bool is_beyond_repair, const Error& why,
                                  const ShardThread::Options& options) {
  if (!is_beyond_repair || !options.shard.has_other_copies || !options.place.give_up()) {
    return std::unexpected(why);
  }
  return fail(ErrorCode::unsure, options.place.link.filename().string() + ": " + why.message);
}

}  // namespace

/// The objects that a running shard uses. They are declared in order of creation, so that they are
/// destroyed in reverse order.
struct ShardThread::Running {
  std::unique_ptr<PosixFileSystem> files;
  std::unique_ptr<LmdbFiles> sorted_files;
  std::unique_ptr<RunTable> table;
  std::unique_ptr<UvWorker> commit;
  std::unique_ptr<UvWorker> checkpoint;
  std::unique_ptr<UvWorker> fetch;
  std::unique_ptr<PrefetchPool> pages;
  // The shard's connections on additional ports, such as the Redis port. nullptr until the shard
  // starts serving requests.
  std::unique_ptr<UvByteStreams> streams;
  std::unique_ptr<ShardLifecycle> life;
  // The shard's connections with clients and other nodes. nullptr until the shard starts serving
  // requests.
  std::unique_ptr<UvTransport> transport;
  UvLoop::HookId flush;
};

ShardThread::ShardThread(Options options, Mesh& mesh, Log& log, ShardLoops::OnOpened opened)
    : options_(std::move(options)),
      mesh_(mesh),
      log_(log),
      thread_([this, opened = std::move(opened)] { run(opened); }) {}

ShardThread::~ShardThread() {
  stop();
  join();
}

void ShardThread::join() {
  if (thread_.joinable()) thread_.join();
}

Result<std::unique_ptr<ShardThread::Running>> ShardThread::open() {
  auto out = std::make_unique<Running>();
  Shard::Options& shard = options_.shard.shard;
  const auto name = std::to_string(shard.shard.value);
  const ShardPlace& place = options_.place;
  if (auto made = place.make(); !made) return std::unexpected(made.error());
  auto files = PosixFileSystem::open(place.folder);
  if (!files) return std::unexpected(files.error());
  out->files = *std::move(files);
  std::error_code unknown;
  const auto disk = std::filesystem::space(place.folder, unknown);
  const std::uint64_t share =
      unknown || disk.capacity == 0 ? UINT64_MAX : disk.capacity / place.sharers;
  out->sorted_files = std::make_unique<LmdbFiles>(place.folder);
  RunTable::Options of_table{.directory = "lmdb",
                             .filter_bytes = options_.filter_bytes,
                             .disk_free = disk_free(*out->files, loop_.clock()),
                             .has_other_copies = options_.shard.has_other_copies};
  of_table.fit_to_disk(share);
  auto table = RunTable::open(*out->files, *out->sorted_files, std::move(of_table));
  if (!table) return give_up_if(table.error().code == ErrorCode::corrupt, table.error(), options_);
  out->table = *std::move(table);
  out->commit = std::make_unique<UvWorker>(loop_, "commit " + name);
  out->checkpoint = std::make_unique<UvWorker>(loop_, "checkpoint " + name);
  out->fetch = std::make_unique<UvWorker>(loop_, "fetch " + name, limits::fetch_threads_a_shard,
                                          limits::fetch_niceness);
  out->pages = std::make_unique<PrefetchPool>(PrefetchPool::Parts{.table = *out->table,
                                                                  .worker = *out->fetch,
                                                                  .clock = loop_.clock(),
                                                                  .faults = pages_waited_for});
  if (const auto room = out->files->free_bytes()) {
    shard.upkeep.handoff.book.bytes = *room / limits::hint_disk_part / place.sharers;
  }
  options_.shard.store.fit_to_disk(share);
  shard.note_bytes = std::min(share, limits::map_bytes_a_node / shard.shards) / 100 *
                     options_.shard.feed_disk_percent;
  options_.shard.boot = boot_id();
  options_.shard.store.at_rest = give_back_idle_memory;
  add_memory_brake(shard, loop_.clock(), log_);
  auto life = ShardLifecycle::open(
      {.clock = loop_.clock(),
       .timers = loop_.timers(),
       .turns = loop_.turns(),
       .files = *out->files,
       .table = *out->table,
       .commit = *out->commit,
       .checkpoint = *out->checkpoint,
       .pages = out->pages.get(),
       .mesh = mesh_,
       .log = log_,
       .connect = [this](Shard& serving) -> Transport& { return connect(serving); }},
      options_.shard, Random(random_bits()));
  if (!life) return give_up_if(out->table->is_beyond_repair(), life.error(), options_);
  out->life = *std::move(life);
  out->flush = loop_.at_turn_end(UvLoop::TurnEnd::gather, [&store = out->life->store(), &shard] {
    store.flush();
    // A shard that only stores the writes of its peers must give back free memory, too.
    if (shard.is_short_of_memory) shard.is_short_of_memory();
  });
  return out;
}

Transport& ShardThread::connect(Shard& shard) {
  running_->streams = std::make_unique<UvByteStreams>(loop_, log_);
  const auto parts = [&] {
    return Port::Parts{.shard = shard,
                       .timers = loop_.timers(),
                       .turns = loop_.turns(),
                       .streams = *running_->streams,
                       .mailbox = loop_.lasting_mailbox(),
                       .seed = random_bits(),
                       .make_worker = [this](const std::string& name, unsigned threads) {
                         return std::make_unique<UvWorker>(loop_, name, threads);
                       }};
  };
  for (const Port& port : options_.ports) shard.add(port.make_server(parts()));
  if (options_.prepare) options_.prepare(parts());
  running_->transport = std::make_unique<UvTransport>(
      loop_, shard, UvTransport::Options{.tls = options_.tls, .cut = options_.cut});
  return *running_->transport;
}

void ShardThread::run(const ShardLoops::OnOpened& on_opened) {
  name_thread("shard " + std::to_string(options_.shard.shard.shard.value));
  auto opened = open();
  if (!opened) {
    on_opened(std::unexpected(opened.error()));
    return;
  }
  running_ = *std::move(opened);
  on_opened(running_->life->own_log());
  loop_.run();
  loop_.remove_hook(running_->flush);
  if (running_->table->is_beyond_repair() && options_.shard.has_other_copies) {
    if (auto noted = options_.place.give_up(); !noted) log_.error("shard", noted.error().message);
  }
  running_->transport.reset();
  running_.reset();
}

bool ShardThread::post(std::move_only_function<void(ShardLifecycle&)> task) {
  return loop_.mailbox().post([this, task = std::move(task)]() mutable {
    if (running_ != nullptr) task(*running_->life);
  });
}

void ShardThread::adopt(GreetedSocket socket) {
  const bool posted = loop_.mailbox().post([this, socket = std::move(socket)]() mutable {
    if (running_ == nullptr || running_->transport == nullptr) return;
    // Peers get twice the connection limit, so that clients cannot lock them out. A client cannot
    // claim the peer role, which only the peer door accepts.
    const bool is_peer = socket.theirs.view().role == wire::Role::peer;
    if (running_->transport->connections() >= options_.connections * (is_peer ? 2 : 1)) {
      return refuse(std::move(socket), too_many_connections());
    }
    const auto hello = running_->life->shard()->hello(options_.shard.shard.shard);
    if (auto taken = running_->transport->adopt(std::move(socket), hello); !taken) {
      log_.warn("shard", taken.error().message);
    }
  });
  if (!posted)
    log_.warn("shard", "a connection was closed, because the queue of the shard is full");
}

void ShardThread::adopt(std::size_t port, GreetedSocket socket) {
  const bool posted = post([this, port,
                            socket = std::move(socket)](const ShardLifecycle& life) mutable {
    if (life.shard() == nullptr) return;
    if (running_->streams->connections() >= options_.connections) {
      return close_with(std::move(socket), options_.ports[port].refusal(too_many_connections()));
    }
    running_->streams->adopt(std::move(socket), life.shard()->server(port));
  });
  if (!posted)
    log_.warn("shard", "a connection was closed, because the queue of the shard is full");
}

void ShardThread::stop() {
  if (std::exchange(is_stopping_, true)) return;
  const bool posted = loop_.mailbox().post([this] {
    if (running_ == nullptr) return loop_.stop();
    running_->life->close([this] { loop_.stop(); });
  });
  if (!posted) loop_.stop();
}

}  // namespace coterie
