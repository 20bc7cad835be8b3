#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/env/clock.h"
#include "base/env/file.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/env/turns.h"
#include "base/env/worker.h"
#include "base/log.h"
#include "base/random.h"
#include "node/common/shard_evidence.h"
#include "node/service/mesh.h"
#include "node/shard/disk_probe.h"
#include "node/shard/shard.h"
#include "storage/engine/log_store.h"

namespace coterie {

/// Manages one shard from startup to shutdown: it opens the log, starts serving, closes the log,
/// and records whether the shutdown was clean. It runs on the shard's loop, and the simulator uses
/// it too.
class ShardLifecycle {
 public:
  /// The dependencies of a ShardLifecycle, which must all outlive it.
  struct Parts {
    const RecordRoles& roles;
    const Clock& clock;
    Timers& timers;
    const Turns& turns;
    FileSystem& files;
    Table& table;
    Worker& commit;
    Worker& checkpoint;
    /// Reads the table on worker threads. May be null; see LogStoreParts.
    PrefetchPool* pages = nullptr;
    Mesh& mesh;
    Log& log;
    /// Connects the new shard with the network. The transport must be destroyed before this object.
    std::function<Transport&(Shard&)> connect;
  };
  struct Options {
    /// The options for the Shard object. open() fills in `shard.doubt`, which says whether a power
    /// loss may have destroyed writes.
    Shard::Options shard;
    std::vector<Bucket> indexed_buckets = {};  ///< of the epoch with which the store opens
    std::uint32_t feed_disk_percent = 0;       ///< ShardThread computes `note_bytes` from it
    std::uint32_t partitions = 0;
    /// True if the shard's earlier data is gone, so that all its partitions count as damaged. See
    /// LogStoreOptions.
    bool has_lost_all = false;
    bool has_other_copies = false;  ///< true if other nodes can refill a damaged table
    /// Receives this shard's reports of what it has stored durably, such as fences. A change of
    /// owners waits for these reports before it enters its next stage.
    ShardStreams::OnEvidence on_evidence;
    /// The limits of the store and the location of its files. open() fills in the fields that
    /// describe the shard, such as its index and the number of partitions.
    LogStoreOptions store;
    /// The path of the file that records whether the shard was shut down cleanly (see
    /// ShutdownMarker).
    std::string run_note = "run";
    /// The id of this boot of the machine, from boot_id().
    std::string boot;
  };

  /// Reads the shard's data. This blocks. Errors: those of LogStore::open() and begin_run().
  [[nodiscard]] static Result<std::unique_ptr<ShardLifecycle>> open(Parts parts, Options options,
                                                                    Random random);
  ShardLifecycle(const ShardLifecycle&) = delete;
  ShardLifecycle& operator=(const ShardLifecycle&) = delete;

  /// Lets the shard serve requests and talk to other nodes. Call this once. It does nothing if the
  /// log is being closed.
  void begin(std::shared_ptr<const RingView> view);
  /// Closes the log and calls `done`, which may destroy this object. Call this once.
  void close(std::function<void()> done);

  /// Returns the shard, or nullptr before begin().
  [[nodiscard]] Shard* shard() const { return shard_.get(); }
  [[nodiscard]] LogStore& store() const { return *store_; }
  [[nodiscard]] bool is_closing() const { return is_closing_; }
  /// Returns how far this shard's log has advanced.
  [[nodiscard]] OwnLog own_log() const;
  /// See DiskProbe::report().
  [[nodiscard]] DiskReport check_disk() { return probe_->report(); }

 private:
  ShardLifecycle(Parts parts, Options options, Random random)
      : parts_(std::move(parts)), options_(std::move(options)), random_(random) {}
  [[nodiscard]] Result<void> open_store();
  void note_end();

  Parts parts_;
  Options options_;
  Random random_;
  std::unique_ptr<LogStore> store_;
  std::unique_ptr<DiskProbe> probe_;
  std::unique_ptr<Shard> shard_;
  bool is_closing_ = false;
};

}  // namespace coterie
