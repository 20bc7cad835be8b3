#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"
#include "base/policy.h"
#include "base/spare_buffers.h"
#include "storage/records/merkle_tree.h"
#include "storage/records/record_counts.h"
#include "storage/records/record_roles.h"

namespace coterie {

/// The key spaces of a shard. Each is an ordered map from byte strings to byte strings. The enum
/// values are stored on disk, so they must not change.
enum class Space : std::uint8_t { records = 1, trees = 2, hints = 3, acceptors = 4, meta = 5 };
inline constexpr std::size_t spaces = 5;

/// Returns the index of a space, counted from 0.
inline std::size_t index_of(Space space) {
  const auto number = static_cast<std::size_t>(space);
  check(number >= 1 && number <= spaces, "a space of the store");
  return number - 1;
}

/// A prefix of keys in Space::meta. Each time a store has lost entries of Space::hints, it adds a
/// key with this prefix. The node erases these keys.
inline constexpr BytesView lost_hints_key = "store/lost-hints";

/// A position in a shard's log. It grows with every append. An append is durable once
/// Store::synced() reaches its position.
struct LogPosition {
  std::uint64_t value = 0;

  constexpr auto operator<=>(const LogPosition&) const = default;
};

/// A write to one key. In Space::records, the store needs the leaf hashes of the old and the new
/// record to update the partition's Merkle tree. The caller supplies both, because it has just read
/// the old record.
struct Write {
  Space space = Space::records;
  Bytes key;
  std::optional<Bytes> value;  // the key's new value; nullopt erases the key
  std::uint64_t old_leaf_hash = 0;
  std::uint64_t new_leaf_hash = 0;
  /// True if the write frees space, or must be made before something else can be erased. Even a
  /// full store accepts such a write.
  bool frees_room = false;
  /// True if the old value has a bad checksum. Its leaf hash is then unknown, so the store
  /// recomputes the Merkle tree leaf from all records in that leaf.
  bool replaces_damaged = false;
  /// True if a read or a delete needs the write, although it may take space. A full store accepts
  /// it until the space that is reserved for deletes is nearly spent.
  bool uses_reserve = false;
  /// True if a stream brings a record whose key is new, or notes its progress in Space::meta. The
  /// store may keep such a write out of the log. It is then durable only when checkpointed()
  /// reaches its position, and a crash may lose it although later appends stay.
  bool is_streamed = false;
  /// The weight of the old record (storage/counts/weight.h). Without it, the store reads that
  /// record again.
  std::optional<Weight> old_weight = {};
  /// The weight of `value`. Without it, the store decodes the value.
  std::optional<Weight> new_weight = {};
};

inline bool needs_room(const Write& write) {
  return write.value.has_value() && !write.frees_room && !write.uses_reserve;
}

/// How much of a record a reader needs. With `outline`, a store may leave out the values of a large
/// record (see outline_of()), which saves reading them. With `key`, the value may be empty.
enum class Detail : std::uint8_t { whole, outline, key };

class PinnedTable;
class ShardCounts;
class StoreSnapshot;

/// Describes data that a caller is about to read: either one key, or up to `records` records from
/// one end of [key, to). An empty `to` means no upper bound.
struct Wanted {
  Space space = Space::records;
  Bytes key;
  Bytes to;
  std::size_t records = 0;  // the number of records to read; 0 reads only `key`
  /// A range read stops early once its values add up to this many bytes. The value that reaches the
  /// limit is included.
  std::size_t bytes = limits::range_scan_bytes;
  /// A range read gives up after this many entries of the table's files. Erased and replaced ones
  /// count, too. Only prefetches and Store::skim_some() heed this.
  std::size_t entries = SIZE_MAX;
  Detail detail = Detail::whole;
  std::shared_ptr<const PinnedTable> pinned = {};  ///< if set, this state of the table is read
  /// True if a range read takes the last records of the range, as Store::skim_back() does.
  bool descends = false;
  /// The bucket whose turn at the disk the read takes. It is 0 for background work.
  BucketId bucket = {};
};

/// Whether a store accepts writes.
enum class StoreState : std::uint8_t {
  healthy,
  /// The disk or the table is full. The store still accepts reads, erasures and other writes that
  /// free space. It leaves this state when space is available again.
  read_only,
  /// A write or sync failed, or the table has lost entries. The store serves no requests until the
  /// node restarts.
  stopped,
};

/// How far checkpoints or the log have fallen behind.
enum class Backlog : std::uint8_t {
  none,
  slowed,         ///< the store slows writes down to the speed of checkpoints
  clients_wait,   ///< writes from clients should be refused
  replicas_wait,  ///< writes from both clients and other nodes should be refused
};

/// The running or the last compaction of a store (see Store::compact()).
struct Compaction {
  enum class State : std::uint8_t { none, waiting, running, done, failed };
  State state = State::none;
  double progress = 0;  // from 0 to 1
  // The size of the table's files when the compaction began, and when it ended.
  std::uint64_t bytes_before = 0;
  std::uint64_t bytes_after = 0;
  std::string failure{};
};
/// True while one of the stores that share it compacts. The others wait, so that only one at a time
/// needs disk space.
using CompactionTurn = std::shared_ptr<std::atomic<bool>>;

enum class Encryption : std::uint8_t {
  off,
  converting,  ///< new values are encrypted with the current key, and old ones are being rewritten
  on,
};

[[nodiscard]] inline std::string_view name(Encryption state) {
  return state == Encryption::off ? "off" : state == Encryption::on ? "on" : "converting";
}

/// What the cluster says about the form in which a store keeps values.
struct PackingRules {
  using CompressionOf = std::function<Compression(Space space, BytesView key)>;

  /// If this is empty, nothing is compressed.
  CompressionOf compression_of = {};
  /// True if large values may lie in files of their own, which older builds cannot open.
  bool allows_value_files = false;
};

struct StoreStatus {
  StoreState state = StoreState::healthy;
  std::string reason;  // explains `state` to the operator; empty while healthy
  std::uint64_t records = 0;
  std::uint64_t overlay_bytes = 0;
  std::uint64_t overlay_records = 0;
  std::uint64_t log_bytes = 0;
  std::uint64_t map_bytes = 0;
  std::uint64_t checkpoints = 0;
  std::uint64_t syncs = 0;
  bool is_cold = false;       // true if recent reads had to wait for the disk
  std::uint64_t fetches = 0;  // the number of prefetches (see fetch()) accepted so far
  // The number of fetch() reads that are queued or running on worker threads.
  std::uint64_t fetching = 0;
  Backlog backlog = Backlog::none;
  /// Partitions that have lost records through damage to the log or the table. Their copies refuse
  /// reads until they have been repaired from other owners.
  std::vector<PartitionId> damaged;
  std::uint64_t file_bytes = 0;         // the size of the table's files
  std::uint64_t reclaimable_bytes = 0;  // an estimate of how much of it a compaction frees
  Compaction compaction{};
  // The large values, which are not part of `map_bytes`, and the space of dead ones that has not
  // yet been given back.
  std::uint64_t value_bytes = 0;
  std::uint64_t dead_value_bytes = 0;
  Encryption encryption = Encryption::off;
  /// Why collecting dead values or encrypting old ones fails. Empty if both work.
  std::string value_trouble{};
  /// True while the encryption of old values waits for a record that the disk cannot read.
  bool waits_for_refill = false;
  std::uint64_t runs = 0;             // the number of sorted runs in the table
  std::uint64_t key_index_bytes = 0;  // the memory for the hash indexes of their files
  std::uint64_t rests = 0;            // how often checkpoints and merges have paused for clients
  /// Why the table cannot merge, convert or cut its files. Empty if it can.
  std::string table_trouble{};

  /// The size of all checkpointed data.
  [[nodiscard]] std::uint64_t data_bytes() const { return map_bytes + value_bytes; }
};

struct PartitionBytes {
  PartitionId partition;
  std::uint64_t bytes = 0;
};

/// The data of one shard. All methods are called on the shard's loop, and none of them waits for a
/// sync.
class Store {
 public:
  virtual ~Store() = default;

  /// The result of read(): a key's current value, and the log position at which it was written
  /// (`rests_on`). The position is 0 once a checkpoint has stored the value. read() can fail with
  /// io or corrupt.
  ///
  /// Do not send the value in an answer until synced() has reached that position. With interval
  /// durability, wait for written() instead.
  struct Stored {
    /// The value, or nullopt if the key is absent or was erased at position `rests_on`. The view is
    /// valid until the next call on the store or the end of the loop's turn.
    std::optional<BytesView> value;
    LogPosition rests_on;
    bool is_outline = false;
    bool is_streamed = false;  ///< see Write; `rests_on` is reliable all the same
    /// If set, `value` is the content of this buffer, and the caller may move it away.
    Bytes* buffer = nullptr;

    /// Returns the value as bytes of the caller's own. Requires a value.
    [[nodiscard]] Bytes take() const {
      const bool moves = buffer != nullptr && buffer->size() > limits::spare_buffer_bytes;
      return moves ? std::move(*buffer) : spare_copy(*value);
    }
  };
  [[nodiscard]] virtual Result<Stored> read(Space space, BytesView key) const = 0;
  /// Reads a record with Detail::outline.
  [[nodiscard]] virtual Result<Stored> read_outline(BytesView key) const {
    return read(Space::records, key);
  }
  /// Like read(), but returns a copy of the value and no log position. Do not use it to answer a
  /// request: the caller needs that position to hold the answer back until the value is durable.
  [[nodiscard]] Result<std::optional<Bytes>> get(Space space, BytesView key) const {
    auto stored = read(space, key);
    if (!stored) return std::unexpected(std::move(stored).error());
    return stored->value ? std::optional<Bytes>(*stored->value) : std::nullopt;
  }

  /// Returns true if read() of the key is unlikely to block on disk I/O. Pass an empty key to ask
  /// about all keys. Always true while the data is in memory.
  [[nodiscard]] virtual bool is_at_hand(Space space, BytesView key) const = 0;
  /// Prefetches data into memory on worker threads. Single keys take priority over ranges, and
  /// the buckets take turns. Once the data is loaded, `done` is called on the loop, never from
  /// within this call. If the deadline `until` passes or the store is destroyed first, reading
  /// stops and `done` is not called. Returns false and reads nothing if too many fetches are
  /// pending, or if this one would probably miss its deadline.
  [[nodiscard]] virtual bool fetch(std::vector<Wanted> wanted, Instant until,
                                   std::move_only_function<void()> done) = 0;

  /// Accepts all writes as one atomic batch. get() sees them at once. They are durable when
  /// synced() reaches the returned position. May move the values out of `writes`. Errors: read_only
  /// (nothing was accepted; see StoreState), closed (the store has stopped), unavailable (see
  /// drop()).
  [[nodiscard]] virtual Result<LogPosition> append(std::span<Write> writes) = 0;

  /// Erases all records of a partition, without a write for each. Reads, the Merkle tree and the
  /// counts show the partition as empty at once. Until is_dropping() returns false, appends to it
  /// fail with `unavailable`.
  ///
  /// A crash before that may leave any of the records, with a tree that counts too many. The caller
  /// must then drop the partition again. It can note that with an earlier append, because those are
  /// durable before a record leaves the disk. Errors: closed.
  [[nodiscard]] virtual Result<void> drop(PartitionId partition) = 0;
  [[nodiscard]] virtual bool is_dropping(PartitionId partition) const = 0;

  /// The position of the last append. Even a request that ends up changing nothing must wait for
  /// this position to be durable, because its answer may depend on unsynced writes.
  [[nodiscard]] virtual LogPosition last() const = 0;
  /// No key for which read() returns the position 0 was written after this position.
  [[nodiscard]] virtual LogPosition in_table() const = 0;
  /// All appends up to and including this position are in the log file and survive a process crash.
  [[nodiscard]] virtual LogPosition written() const = 0;
  /// All appends up to and including this position are synced and survive a power loss.
  [[nodiscard]] virtual LogPosition synced() const = 0;
  /// Requests a sync of everything appended so far. If nobody requests one, the store syncs within
  /// limits::interval_sync. All requests of one turn share one sync.
  virtual void request_sync() = 0;
  /// All appends up to and including this position are durable, even if they are streamed.
  [[nodiscard]] virtual LogPosition checkpointed() const { return synced(); }
  /// Begins a checkpoint of everything appended so far, unless one is running.
  virtual void request_checkpoint() { request_sync(); }
  /// `handler` is called on the loop whenever written(), synced() or the state in status() has
  /// changed, and when its `encryption`, `waits_for_refill` or troubles have.
  virtual void set_progress_handler(std::function<void()> handler) = 0;

  using Visitor = std::function<bool(BytesView key, BytesView value)>;
  /// Visits the keys in [from, to) in order until the visitor returns false. An empty `to` means no
  /// upper bound. A scan blocks the loop, so keep it short: read at most
  /// limits::scan_page_records records per call.
  [[nodiscard]] virtual Result<void> scan(Space space, BytesView from, BytesView to,
                                          const Visitor& visit) const = 0;
  /// Like scan(), for a reader that needs less than whole values.
  [[nodiscard]] virtual Result<void> skim(Detail /*detail*/, Space space, BytesView from,
                                          BytesView to, const Visitor& visit) const {
    return scan(space, from, to, visit);
  }
  /// Visits the range of `page` in its direction, and subtracts each entry from `page.entries`.
  /// If that budget runs out, returns the first unread key. Otherwise returns an empty key.
  /// With a budget above 0, the call moves past at least one key.
  [[nodiscard]] virtual Result<Bytes> skim_some(Wanted& page, const Visitor& visit) const {
    auto done = page.descends ? skim_back(page.detail, page.space, page.key, page.to, visit)
                              : skim(page.detail, page.space, page.key, page.to, visit);
    if (!done) return std::unexpected(std::move(done).error());
    return Bytes();
  }
  /// Like skim(), but visits the keys of [from, to) in descending order.
  [[nodiscard]] virtual Result<void> skim_back(Detail detail, Space space, BytesView from,
                                               BytesView to, const Visitor& visit) const = 0;

  /// Keeps the records as they are after the last append (storage/store_snapshot.h). Does not wait
  /// for the disk. Errors: closed.
  [[nodiscard]] virtual Result<std::shared_ptr<StoreSnapshot>> snapshot() {
    return fail(ErrorCode::closed, "this store keeps no snapshots");
  }

  /// Lets each checkpoint also store the writes to Space::meta that `notes` returns when it begins.
  /// They pass no log, and a nearly full store does not ask for them. `notes` may only call tree().
  virtual void set_checkpoint_notes(const std::function<std::vector<Write>()>& /*notes*/) {}
  /// What a store has found when it opened.
  struct Opening {
    std::vector<TreeCell> roots;  ///< for each partition, before the log was replayed
    std::vector<Bytes> replayed;  ///< the keys of the records in the log
  };
  /// Only the first call returns a value, and only if the store has replayed a log.
  [[nodiscard]] virtual std::optional<Opening> take_opening() { return std::nullopt; }

  /// Applies to later writes.
  virtual void set_packing(const PackingRules& /*rules*/) {}

  /// Returns the Merkle tree of one of this shard's partitions, or null if no record has been
  /// written to the partition yet.
  [[nodiscard]] virtual const PartitionTree* tree(PartitionId partition) const = 0;
  /// Sets a leaf of a partition's Merkle tree to `cell`. The caller must have computed `cell` from
  /// all records of the leaf, with no append since. The next checkpoint stores the correction.
  /// Returns false and changes nothing if the tree's depth is not `depth`, or during a drop().
  [[nodiscard]] virtual bool mend_leaf(PartitionId partition, unsigned depth, std::size_t leaf,
                                       const TreeCell& cell) = 0;
  [[nodiscard]] virtual StoreStatus status() const = 0;
  /// Returns about how much disk space the living records of each partition take, in the order of
  /// the partitions. Empty ones are left out. The call reads no data, but begins to measure the
  /// partitions that have changed. So call it regularly.
  [[nodiscard]] virtual std::vector<PartitionBytes> partition_bytes() { return {}; }
  /// Returns the keys and bytes of each bucket (storage/counts/shard_counts.h). Each append updates
  /// them. Returns null if this store does not count.
  [[nodiscard]] virtual ShardCounts* counts() { return nullptr; }
  /// Returns the table with which the store weighs registers, or null if it does not count.
  [[nodiscard]] virtual const RecordRoles* roles() const { return nullptr; }
  /// Returns the Write::old_weight for a record whose checksum was verified. Call this before the
  /// store is used again.
  [[nodiscard]] virtual std::optional<Weight> weight_of(BytesView /*key*/,
                                                        const Stored& /*stored*/) const {
    return std::nullopt;
  }
  /// Returns how far checkpoints or the log have fallen behind. Unlike status(), this is fast
  /// enough to be called for every write.
  [[nodiscard]] virtual Backlog backlog() const = 0;
  /// Returns true if append() would refuse a new value of this size, because the disk is full.
  [[nodiscard]] virtual bool is_too_full_for(std::size_t value_bytes) const = 0;

  /// Marks a partition as no longer damaged after it has been repaired from its other owners. This
  /// is durable once synced() reaches the returned position. Errors: closed, io.
  [[nodiscard]] virtual Result<LogPosition> clear_damage(PartitionId partition) = 0;

  /// Begins to give the table's unused space back to the file system, unless a compaction is under
  /// way. The store serves meanwhile. status() shows the progress and the result.
  virtual void compact(const CompactionTurn& /*turn*/) {}
  /// Gives up the compaction that is under way. Returns false if there is none.
  virtual bool cancel_compaction() { return false; }

  /// Syncs, makes a checkpoint and stops, then calls `done` on the loop. No method may be called
  /// after close().
  virtual void close(std::move_only_function<void()> done) = 0;
};

}  // namespace coterie
