#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/store.h"

namespace coterie {

/// The place where checkpoints put their data: LMDB in production, memory in the simulator.
class Table {
 public:
  virtual ~Table() = default;

  struct Entry {
    Space space = Space::records;
    BytesView key;
    std::optional<BytesView> value;  // the value to store; nullopt erases the key
  };

  /// Writes `entries` and `position` to the table, atomically and durably. `position` says how much
  /// of the log the table then contains; nullopt keeps the old position. The entries must be sorted
  /// by (space, key), without duplicates. Called on the checkpoint thread. Errors: read_only (map
  /// or disk full; may be tried again), io.
  [[nodiscard]] virtual Result<void> commit(std::span<const Entry> entries,
                                            std::optional<LogPosition> position) = 0;
  /// Returns the log position that commit() last stored, or 0 for a new table.
  [[nodiscard]] virtual Result<LogPosition> position() const = 0;

  /// get() and scan() see the last finished commit. They are called on the loop's thread, possibly
  /// while another commit is running. The value that get() returns is valid until the next call to
  /// any method of this table.
  [[nodiscard]] virtual Result<std::optional<BytesView>> get(Space space, BytesView key) const = 0;
  [[nodiscard]] virtual Result<void> scan(Space space, BytesView from, BytesView to,
                                          const Store::Visitor& visit) const = 0;
  /// Like scan(), but any thread may call it at any time. The visitor must not call the table.
  [[nodiscard]] virtual Result<void> scan_apart(Space space, BytesView from, BytesView to,
                                                const Store::Visitor& visit) const = 0;
  /// Calls `found` with the stored value of each entry whose key is in the table. Ignores the
  /// entries' own values. Any thread may call this, and `found` must not call the table.
  using OnFound = std::function<void(const Entry& entry, BytesView stored)>;
  [[nodiscard]] virtual Result<void> look_up_apart(std::span<const Entry> entries,
                                                   const OnFound& found) const = 0;
  /// Prefetches what a value refers to, and returns its size.
  using OnTouched =
      std::function<std::size_t(const Wanted& wanted, BytesView key, BytesView value)>;
  /// Prefetches the data that `wanted` describes into memory. If a range is too long for one read
  /// transaction, reads only part of it, sets `wanted` to the rest and returns true. Subtracts the
  /// bytes read from `wanted.bytes`. Ignores errors. Any thread may call this at any time.
  /// `on_touched` may be empty.
  [[nodiscard]] virtual bool touch(Wanted& wanted, const OnTouched& on_touched) const = 0;
  /// Ends the read transaction that get() and scan() keep open between calls. The loop calls this
  /// at the end of each turn, because an open transaction prevents the reuse of free LMDB pages and
  /// so makes the table grow.
  virtual void end_read() = 0;
  /// Returns how many bytes of the table were in use after the last commit.
  [[nodiscard]] virtual std::uint64_t used_bytes() const = 0;
  /// Returns how many more bytes can be used before commits fail.
  [[nodiscard]] virtual std::uint64_t free_bytes() const = 0;
  [[nodiscard]] virtual std::uint64_t entries(Space space) const = 0;

  // The methods below concern the table's file. Their defaults fit a table that has none.

  struct Sizes {
    std::uint64_t file_bytes = 0;
    /// An estimate of how much smaller a compaction makes the file.
    std::uint64_t reclaimable_bytes = 0;
    /// The room that deletes have left in pages that are still in use. free_bytes() does not count
    /// it, because only keys that belong into these pages can use it.
    std::uint64_t gap_bytes = 0;
  };
  [[nodiscard]] virtual Sizes sizes() const { return {.file_bytes = used_bytes()}; }
  /// Returns the part of free_bytes() that values of this size can use. A large value needs
  /// consecutive free pages.
  [[nodiscard]] virtual std::uint64_t free_bytes_for(std::size_t /*value_bytes*/) const {
    return free_bytes();
  }
  /// Returns the free space on the disk, which the table shares with the log.
  [[nodiscard]] virtual std::uint64_t disk_free_bytes() const { return UINT64_MAX; }

  // Call the following methods on the checkpoint thread.

  /// Takes disk space for `bytes` of growth, or as much of it as there is, so that no other program
  /// can use it up. If `gives_back`, space far beyond that goes back to the file system.
  virtual void set_aside(std::uint64_t /*bytes*/, bool /*gives_back*/) {}
  /// Does a short step of a compaction, and begins one if none is under way. Commits may come
  /// between the steps. Returns the progress, which is 1 at the end. An error ends the compaction,
  /// and the table keeps all its data. Errors: read_only (no room for a copy), corrupt, io.
  [[nodiscard]] virtual Result<double> compact_step() { return 1.0; }
  virtual void cancel_compaction() {}
};

}  // namespace coterie
