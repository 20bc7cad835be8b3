#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "base/env/file.h"
#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"
#include "storage/records/record_roles.h"
#include "storage/table/prefetch_pool.h"
#include "storage/table/table.h"
#include "storage/values/data_keys.h"

namespace coterie {

/// The dependencies of a LogStore, which must all outlive it. Destroy the two workers before
/// `files` and `table`, because a worker's destructor waits for pending tasks that still use both.
struct LogStoreParts {
  const RecordRoles& roles;
  FileSystem& files;
  Table& table;
  Worker& commit;
  Worker& checkpoint;
  const Clock& clock;
  Timers& timers;
  /// Reads the table on worker threads when a read would block the event loop on disk I/O. If null,
  /// all reads run on the loop.
  PrefetchPool* pages = nullptr;
};

struct LogStoreOptions {
  /// The number of partitions in the cluster (Q), and this shard's index among the node's shards.
  /// They are fixed when the log is created; open() refuses other values.
  std::uint32_t partitions = limits::partitions_default;
  ShardIndex shard;
  std::uint16_t shards = 1;
  /// The directory for log segments, relative to the FileSystem's root. Created if missing.
  std::string directory = "log";
  /// The directory for large values, on the same file system. Created when it is needed.
  std::string values_directory = "values";
  /// A random number that becomes the log's id if open() creates the log. Otherwise unused.
  std::uint64_t new_log_id = 0;
  /// True if the shard has lost all its data, so every partition must be marked as damaged. Used
  /// only if open() creates the log.
  bool has_lost_all = false;

  std::size_t segment_bytes = limits::log_segment_bytes;
  std::size_t batch_writes = limits::batch_writes;
  std::size_t batch_bytes = limits::batch_bytes;
  std::size_t overlay_bytes = limits::overlay_bytes;
  /// The maximum number of records in the overlay. The store caps it at
  /// limits::overlay_partition_records times the number of partitions in the shard.
  std::size_t overlay_records = limits::overlay_records;
  Duration overlay_age = limits::overlay_age;
  std::size_t checkpoint_part = limits::checkpoint_part_entries;
  Duration interval_sync = limits::interval_sync;
  Duration full_retry = limits::full_retry;
  /// If set, this is called on the checkpoint thread after a checkpoint that moved all data to the
  /// table. The store is idle then, so this is a good time to return memory to the system.
  std::function<void()> at_rest;
  Duration slow_write = limits::slow_log_write;
  Duration slow_pause = limits::slow_log_pause;
  Duration idle_write = Duration::max();  ///< see SlowWrites::Options::idle
  std::size_t fill_bytes = limits::log_fill_bytes;
  Duration fill_pause = limits::log_fill_pause;
  /// The space to keep free in the table. With less than this, the store accepts only erasures. Two
  /// rules adjust this reserve, in this order:
  /// - It is lowered to at most an eighth of the table's capacity.
  /// - It is raised to at least `delete_room_bytes` and what the overlays' data will need, so that
  ///   all accepted writes fit.
  std::uint64_t table_reserve_bytes = limits::map_reserve_bytes;
  /// The table sets this much disk space aside, plus what the overlays
  /// will need. Deletes then work even if another program fills the disk. 0 turns this off.
  std::uint64_t delete_room_bytes = 0;
  /// Begins the message of a write that is refused for lack of room, and names the node.
  std::string refusal_prefix{};
  std::size_t large_value_bytes = limits::large_value_bytes;
  std::size_t open_value_files = limits::open_value_files;
  EncryptionOptions encryption{};
  /// Returns true for a key that must not stay on an encrypted disk. While old data is being
  /// encrypted, the replay of the log erases such a key instead of writing it. May be empty.
  std::function<bool(Space, BytesView key)> is_revealing{};
  /// The store waits for this turn if it compacts by itself, which it does after a change of the
  /// key.
  CompactionTurn compaction_turn = std::make_shared<std::atomic<bool>>(false);

  /// Shortens `overlay_age` by up to a third. Then shards seldom begin their checkpoints at the
  /// same time. This matters because a checkpoint slows the syncs of its disk.
  void spread_checkpoints(std::uint64_t random) {
    overlay_age -= Duration(random % static_cast<std::uint64_t>(overlay_age.count() / 3 + 1));
  }

  /// Sets the sizes of the log and of the room for deletes. `disk_bytes` is this shard's share of
  /// the disk's capacity.
  void fit_to_disk(std::uint64_t disk_bytes) {
    constexpr std::uint64_t mib = 1U << 20;
    segment_bytes =
        std::clamp<std::uint64_t>(disk_bytes / 20 / mib * mib, 2 * mib, limits::log_segment_bytes);
    batch_bytes = std::min(batch_bytes, segment_bytes / 4);
    delete_room_bytes = std::clamp<std::uint64_t>(disk_bytes / 20 / mib * mib, 3 * mib, 8 * mib);
  }
};

}  // namespace coterie
