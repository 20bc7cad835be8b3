#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/engine/log_store.h"
#include "storage/fakes/memory_table.h"
#include "storage/fakes/plain_files.h"
#include "storage/runs/run_table.h"
#include "tests/unit/storage/by_hand.h"
#include "tests/unit/storage/forgetful_disk.h"

namespace coterie {

inline constexpr std::uint32_t rig_partitions = 16;

/// Returns the key of a record whose partition key is this number.
[[nodiscard]] Bytes record_key(std::uint64_t number);
/// Returns a record with one value. `version` is the sequence number of its dot.
[[nodiscard]] Bytes record_bytes(BytesView key, std::uint64_t version, BytesView value);
/// Returns a write that puts a record into `store`, or erases it if `record` is empty. The write
/// has the leaf hashes that match the store's content.
[[nodiscard]] Write record_write(const Store& store, std::uint64_t number,
                                 std::optional<std::pair<std::uint64_t, std::string>> record);

/// Returns all keys and values of a space.
[[nodiscard]] std::map<Bytes, Bytes> everything(const Store& store, Space space);
/// Checks that skim_back() shows the same as skim() in reverse, with each Detail.
void check_skim_back(const Store& store, Space space);
/// Checks that the hash trees of the store match its records.
void check_trees(const Store& store);

/// Returns bytes that do not compress.
[[nodiscard]] std::string noise(std::uint64_t seed, std::size_t bytes);
/// Returns the value of the record with this number, "absent" or "damaged".
[[nodiscard]] std::string value_at(const Store& store, std::uint64_t number);

/// Copies all of `from` to `to`, which must be empty.
void copy_table(const Table& from, Table& to);

/// A LogStore whose files, table, workers and time are controlled by a test.
struct Rig {
  ForgetfulDisk disk;
  MemoryTable memory_table;
  PlainFiles plain_files{disk};
  std::optional<RunTable::Options> run_options;
  std::unique_ptr<RunTable> run_table;
  Table* table = &memory_table;
  WorkerByHand commit;
  WorkerByHand checkpoint;
  TimersByHand timers;
  PrefetchPool* pages = nullptr;
  LogStoreOptions options = small_options();
  std::unique_ptr<LogStore> store;

  [[nodiscard]] static LogStoreOptions small_options();
  /// Makes each later start open a table of runs on `disk`, with files of this size.
  void use_runs(std::uint64_t file_bytes = 2000);
  /// Opens the store with segments of 256 KiB, and allows value files.
  void open_for_values();
  /// Advances the clock by 150 s, so that checkpoints, collection and re-encryption can finish.
  void rest();
  [[nodiscard]] Result<void> try_open();
  void open();
  /// Kills the process. All written data survives.
  void kill();
  /// Simulates a power loss. Each unsynced sector survives with the probability `kept`.
  void lose_power(Random& random, double kept);
  [[nodiscard]] StoreState state() const { return store->status().state; }
  /// Runs all work that is waiting, without moving the time.
  void settle();
  void close();
  LogPosition put(std::uint64_t number, std::uint64_t version, std::string value = "value");
  LogPosition erase(std::uint64_t number);
  /// Puts a record, syncs it, and waits for the end of the sync.
  LogPosition put_synced(std::uint64_t number, std::uint64_t version, std::string value = "value");
};

}  // namespace coterie
