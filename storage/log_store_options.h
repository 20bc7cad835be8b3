#pragma once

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
#include "storage/page_pool.h"
#include "storage/table.h"

namespace coterie {

/// The objects that a LogStore uses. All must outlive it. Destroy the workers before `files` and
/// `table`: their destructors wait for work that uses these.
struct LogStoreParts {
  FileSystem& files;
  Table& table;
  Worker& commit;
  Worker& checkpoint;
  const Clock& clock;
  Timers& timers;
  /// Reads the table on worker threads if the loop would have to wait for the disk. If it is null,
  /// the loop makes all reads itself.
  PagePool* pages = nullptr;
};

struct LogStoreOptions {
  /// The number of partitions in the cluster (Q), and this shard's index among the node's shards.
  /// They are fixed when the log is created; open() refuses other values.
  std::uint32_t partitions = limits::partitions_default;
  ShardIndex shard;
  std::uint16_t shards = 1;
  /// The directory of the segments, relative to the file system's root. It is made if it does not
  /// exist.
  std::string directory = "log";
  /// A random number. If open() creates the log, this becomes the log's id; else it is not used.
  std::uint64_t new_log_id = 0;
  /// Used only if open() creates the log. True if the shard has lost what it held before, so that
  /// all its partitions are damaged.
  bool has_lost_all = false;

  std::size_t segment_bytes = limits::log_segment_bytes;
  std::size_t batch_writes = limits::batch_writes;
  std::size_t batch_bytes = limits::batch_bytes;
  std::size_t overlay_bytes = limits::overlay_bytes;
  /// The most records in the overlay. The store lowers this to at most
  /// limits::overlay_partition_records for each partition of the shard.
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
  std::size_t fill_bytes = limits::log_fill_bytes;
  Duration fill_pause = limits::log_fill_pause;
  /// The room to keep free in the table. With less free room, the store accepts only erasures. Two
  /// rules adjust this reserve, in this order:
  /// - It is lowered to at most an eighth of the table's capacity.
  /// - It is raised to at least what the overlays' data will need, so that all accepted writes fit.
  std::uint64_t table_reserve_bytes = limits::map_reserve_bytes;
};

}  // namespace coterie
