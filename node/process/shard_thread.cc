#include "node/process/shard_thread.h"

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env/posix/open_sockets.h"
#include "base/env/posix/posix_file.h"
#include "base/env/posix/system.h"
#include "base/env/uv/uv_byte_streams.h"
#include "base/env/uv/uv_transport.h"
#include "base/env/uv/uv_worker.h"
#include "base/limits.h"
#include "base/limits/disk_limits.h"
#include "node/process/free_space.h"
#include "node/process/node_memory.h"
#include "storage/engine/failed_disk.h"
#include "storage/lmdb/lmdb_files.h"
#include "storage/runs/run_table.h"

namespace coterie {
namespace {

constexpr const char* table_folder = "lmdb";

Error too_many_connections() {
  return {.code = ErrorCode::overloaded,
          .message = "this shard has reached its limit of connections; try again later",
          .retry_after_ms = 1000};
}

/// Notes that the shard's table is beyond repair, so that the next start refills the shard. The
/// error is also written to the log.
Result<void> note_given_up(const ShardPlace& place, Log& log) {
  const auto noted = place.give_up();
  if (noted) return {};
  const std::string why = place.link.filename().string() +
                          " has a damaged table, and counts as failed, because that cannot be "
                          "noted for a refill: " +
                          noted.error().message;
  log.error("node", why);
  return fail(ErrorCode::io, why);
}

}  // namespace

/// The objects that a running shard uses. They are declared in order of creation, so that they are
/// destroyed in reverse order.
struct ShardThread::Running {
  explicit Running(ShardThread& of) : thread(of) {}

  [[nodiscard]] Result<void> open_files();
  /// Opens a shard that counts as failed, without using its files.
  [[nodiscard]] Result<void> open_failed(std::string why);
  [[nodiscard]] Result<void> open_store(FileSystem& on_files, Table& on_table);
  /// Returns true if other nodes must refill the shard, and give_up() has not been called.
  [[nodiscard]] bool is_newly_beyond_repair() const {
    return table != nullptr && table->is_beyond_repair() && !is_beyond_repair &&
           thread.options_.shard.has_other_copies;
  }
  void give_up();
  /// Closes the store while the node runs on. The shard then counts as failed, and asks for no new
  /// start. Nor does it report its log, so other nodes never hear of the log on a FailedDisk.
  void close_as_failed() const;
  /// Stops the store as soon as a new start would not find its files.
  void watch_folder();

  ShardThread& thread;
  bool is_beyond_repair = false;            // the shard is being given up
  std::unique_ptr<FailedDisk> failed_disk;  // takes the place of `files` and `table`
  std::unique_ptr<PosixFileSystem> files;
  std::unique_ptr<FreeSpace> space;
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
  std::unique_ptr<FolderWatch> folder_watch;
  UvLoop::HookId flush;
};

ShardThread::ShardThread(const RecordRoles& roles, Options options, Mesh& mesh, Log& log,
                         ShardLoops::OnOpened opened)
    : roles_(roles),
      options_(std::move(options)),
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

Result<void> ShardThread::Running::open_files() {
  Options& options = thread.options_;
  Shard::Options& shard = options.shard.shard;
  const ShardPlace& place = options.place;
  const Clock& clock = thread.loop_.clock();
  if (auto made = place.make(); !made) return made;
  auto folder = PosixFileSystem::open(place.folder);
  if (!folder) return std::unexpected(folder.error());
  files = *std::move(folder);
  std::error_code unknown;
  const auto disk = std::filesystem::space(place.folder, unknown);
  const std::uint64_t share =
      unknown || disk.capacity == 0 ? UINT64_MAX : disk.capacity / place.sharers;
  space = std::make_unique<FreeSpace>(thread.loop_, *files);
  sorted_files = std::make_unique<LmdbFiles>(place.folder);
  RunTable::Options of_table{.directory = table_folder,
                             .filter_bytes = options.filter_bytes,
                             .index_bytes = options.index_bytes,
                             .disk_free = [this] { return space->bytes(); },
                             .has_other_copies = options.shard.has_other_copies,
                             .sleep = [](Duration rest) { std::this_thread::sleep_for(rest); }};
  of_table.fit_to_disk(share);
  auto runs = RunTable::open(*files, *sorted_files, std::move(of_table));
  if (!runs) {
    is_beyond_repair = runs.error().code == ErrorCode::corrupt;
    return std::unexpected(runs.error());
  }
  table = *std::move(runs);
  fetch = std::make_unique<UvWorker>(thread.loop_, "fetch " + std::to_string(shard.shard.value),
                                     limits::fetch_threads_a_shard, limits::fetch_niceness);
  pages = std::make_unique<PrefetchPool>(PrefetchPool::Parts{
      .table = *table, .worker = *fetch, .clock = clock, .faults = pages_waited_for});
  if (const auto room = files->free_bytes()) {
    shard.upkeep.handoff.book.bytes = *room / limits::hint_disk_part / place.sharers;
  }
  options.shard.store.fit_to_disk(share);
  shard.note_bytes = std::min(share, limits::map_bytes_a_node / shard.shards) / 100 *
                     options.shard.feed_disk_percent;
  auto opened = open_store(*files, *table);
  is_beyond_repair = !opened && table->is_beyond_repair();
  return opened;
}

Result<void> ShardThread::Running::open_failed(std::string why) {
  failed_disk = std::make_unique<FailedDisk>();
  thread.options_.shard.has_lost_all = true;
  auto opened = open_store(failed_disk->files(), failed_disk->table());
  failed_disk->fail_with(std::move(why));
  return opened;
}

Result<void> ShardThread::Running::open_store(FileSystem& on_files, Table& on_table) {
  UvLoop& loop = thread.loop_;
  ShardLifecycle::Options& options = thread.options_.shard;
  Shard::Options& shard = options.shard;
  const auto name = std::to_string(shard.shard.value);
  commit = std::make_unique<UvWorker>(loop, "commit " + name);
  checkpoint = std::make_unique<UvWorker>(loop, "checkpoint " + name);
  options.boot = boot_id();
  options.store.idle_write = limits::idle_log_write;
  options.store.at_rest = give_back_idle_memory;
  add_memory_brake(shard, loop.clock(), thread.log_);
  auto opened = ShardLifecycle::open(
      {.roles = thread.roles_,
       .clock = loop.clock(),
       .timers = loop.timers(),
       .turns = loop.turns(),
       .files = on_files,
       .table = on_table,
       .commit = *commit,
       .checkpoint = *checkpoint,
       .pages = pages.get(),
       .mesh = thread.mesh_,
       .log = thread.log_,
       .connect = [this](Shard& serving) -> Transport& { return thread.connect(serving); }},
      options, Random(random_bits()));
  if (!opened) return std::unexpected(opened.error());
  life = *std::move(opened);
  flush = loop.at_turn_end(UvLoop::TurnEnd::gather, [this, &store = life->store(), &shard] {
    store.flush();
    if (Shard* serving = life->shard(); serving != nullptr && serving->has_clients())
      store.allow_rest();
    // A shard that only stores the writes of its peers must give back free memory, too.
    (void)shard.memory_gauge.is_short();
  });
  return {};
}

void ShardThread::Running::give_up() {
  is_beyond_repair = true;
  // Without the note, a new start would meet the same damage, again and again.
  if (!note_given_up(thread.options_.place, thread.log_) && !life->is_closing()) close_as_failed();
}

void ShardThread::Running::close_as_failed() const {
  // As in DiskProbe, only the store decides that it has failed, and it notices that at a write.
  // It then tells the shard why. This write deletes a key that never exists.
  Write nothing{.space = Space::meta, .key = "?"};
  if (life->store().append({&nothing, 1})) life->store().request_sync();
  life->close([] {});
}

void ShardThread::Running::watch_folder() {
  const std::filesystem::path& link = thread.options_.place.link;
  // The subfolders are gone if someone has only emptied the shard's folder.
  const std::vector paths{link, link / thread.options_.shard.store.directory, link / table_folder};
  folder_watch = std::make_unique<FolderWatch>(
      paths, thread.loop_.timers(), *commit, [this](const std::string& why) {
        if (!life->is_closing()) life->store().stop(why + ", so the shard has stopped");
      });
}

Result<std::unique_ptr<ShardThread::Running>> ShardThread::open() {
  const ShardPlace& place = options_.place;
  const std::string name = place.link.filename().string();
  std::string why =
      name + " has a damaged table, and its files could not be set aside; the node's log says why";
  // The shard is still given up if this start could not set its files aside.
  if (!place.is_given_up()) {
    auto out = std::make_unique<Running>(*this);
    const auto opened = out->open_files();
    if (opened) return out;
    if (!out->is_beyond_repair || !options_.shard.has_other_copies) {
      return std::unexpected(opened.error());
    }
    const auto noted = note_given_up(place, log_);
    // This code lets the node start again.
    if (noted) return fail(ErrorCode::unsure, name + ": " + opened.error().message);
    log_.error("node", name + ": " + opened.error().message);
    why = noted.error().message;
  }
  auto out = std::make_unique<Running>(*this);
  if (auto opened = out->open_failed(std::move(why)); !opened)
    return std::unexpected(opened.error());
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
  for (const MakeShardTask& make : options_.tasks) shard.add(make(parts()));
  for (const Port& port : options_.ports) shard.add(port.make_server(parts()));
  running_->transport = std::make_unique<UvTransport>(
      loop_, shard, UvTransport::Options{.tls = options_.tls, .cut = options_.cut});
  if (running_->failed_disk != nullptr) {
    running_->close_as_failed();
  } else {
    running_->watch_folder();
  }
  return *running_->transport;
}

void ShardThread::run(const ShardLoops::OnOpened& on_opened) {
  name_thread("shard " + std::to_string(options_.shard.shard.shard.value));
  check_.attach();
  auto opened = open();
  if (!opened) {
    on_opened(std::unexpected(opened.error()));
    return;
  }
  running_ = *std::move(opened);
  on_opened(running_->failed_disk != nullptr ? OwnLog{} : running_->life->own_log());
  loop_.run();
  loop_.remove_hook(running_->flush);
  if (running_->is_newly_beyond_repair()) (void)note_given_up(options_.place, log_);
  running_->transport.reset();
  running_.reset();
}

bool ShardThread::post(std::move_only_function<void(ShardLifecycle&)> task) {
  if (is_stuck_) return false;
  return loop_.mailbox().post([this, task = std::move(task)]() mutable {
    if (running_ == nullptr) return;
    // This comes first, because the task may ask whether the node must start again.
    if (running_->is_newly_beyond_repair()) running_->give_up();
    task(*running_->life);
  });
}

void ShardThread::adopt(Arrival arrival) {
  std::unique_lock lock(mutex_);
  if (loop_.mailbox().post([this] { take_arrival(); }))
    return arrivals_.push_back(std::move(arrival));
  lock.unlock();
  log_.warn("shard", "a connection was closed, because the queue of the shard is full");
}

std::deque<ShardThread::Arrival> ShardThread::mark_stuck() {
  is_stuck_ = true;
  loop_.sockets().reset_all();
  const std::scoped_lock lock(mutex_);
  return std::exchange(arrivals_, {});
}

void ShardThread::take_arrival() {
  std::unique_lock lock(mutex_);
  if (arrivals_.empty()) return;
  Arrival arrival = std::move(arrivals_.front());
  arrivals_.pop_front();
  lock.unlock();
  if (running_ == nullptr || running_->transport == nullptr) return;
  if (!arrival.port) return take_native(std::move(arrival.socket));
  if (running_->streams->connections() >= options_.connections) {
    return close_with(std::move(arrival.socket),
                      options_.ports[*arrival.port].refusal(too_many_connections()));
  }
  if (Shard* shard = running_->life->shard()) {
    running_->streams->adopt(std::move(arrival.socket), shard->server(*arrival.port));
  }
}

void ShardThread::take_native(GreetedSocket socket) {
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
}

void ShardThread::stop() {
  if (std::exchange(is_stopping_, true)) return;
  const bool posted = loop_.mailbox().post([this] {
    if (running_ == nullptr || running_->life->is_closing()) return loop_.stop();
    running_->life->close([this] { loop_.stop(); });
  });
  if (!posted) loop_.stop();
}

}  // namespace coterie
