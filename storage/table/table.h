#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/key_order.h"
#include "storage/store.h"

namespace coterie {

/// The entries of a table in key order.
class TableView {
 public:
  virtual ~TableView() = default;
  /// Visits the keys in [from, to) until the visitor returns false. An empty `to` means no upper
  /// bound.
  [[nodiscard]] virtual Result<void> scan_in(ScanOrder order, Space space, BytesView from,
                                             BytesView to, const Store::Visitor& visit) const = 0;
  [[nodiscard]] Result<void> scan(Space space, BytesView from, BytesView to,
                                  const Store::Visitor& visit) const {
    return scan_in(ScanOrder::ascending, space, from, to, visit);
  }
  /// A view may end a scan early. This returns the first key that it has left out, or an empty key.
  [[nodiscard]] virtual BytesView unread() const { return {}; }
  /// A scan calls this for each erased key of an overlay. If it returns false, the scan must end,
  /// and unread() returns `key`.
  [[nodiscard]] virtual bool may_pass(BytesView /*key*/) const { return true; }
};

/// The records of a table at one time. The table must outlive the calls of its methods.
class PinnedTable : public TableView {
 public:
  /// Returns the size of this state's files that the table itself no longer needs.
  [[nodiscard]] virtual std::uint64_t kept_bytes() const = 0;
};

/// The place where checkpoints put their data: sorted runs in production (storage/runs), or
/// memory in tests.
class Table : public TableView {
 public:
  struct Entry {
    Space space = Space::records;
    BytesView key;
    std::optional<BytesView> value;  // the value to store; nullopt erases the key
    /// True for a record that a stream has brought. Its neighbours are probably new, too.
    bool is_streamed = false;
  };

  /// Writes `entries` and `position` to the table, atomically and durably. `position` says how much
  /// of the log the table then contains; nullopt keeps the old position. The entries must be sorted
  /// by (space, key), without duplicates. Called on the checkpoint thread. Errors: read_only (the
  /// disk is full; may be tried again), corrupt, io.
  [[nodiscard]] virtual Result<void> commit(std::span<const Entry> entries,
                                            std::optional<LogPosition> position) = 0;
  struct Range {
    Space space = Space::records;
    Bytes from;
    Bytes to;  // not part of the range; empty if there is no upper bound
  };
  /// Like commit() without a position, but also erases all keys in `ranges`. No entry may lie in a
  /// range. It reads the ranges, so keep them short. The default erases key by key.
  [[nodiscard]] virtual Result<void> cut(std::span<const Range> ranges,
                                         std::span<const Entry> entries);
  /// Returns the log position that commit() last stored, or 0 for a new table.
  [[nodiscard]] virtual Result<LogPosition> position() const = 0;

  /// get() and scan() see the last finished commit. They are called on the loop's thread, possibly
  /// while another commit is running. The value that get() returns is valid until the next call to
  /// any method of this table.
  [[nodiscard]] virtual Result<std::optional<BytesView>> get(Space space, BytesView key) const = 0;
  /// Like scan_in(), but stops when it has used up `entries`, dead ones included. It then returns
  /// the first key that it has not read, else an empty key. The default fits a table that has no
  /// dead entries.
  [[nodiscard]] virtual Result<Bytes> scan_some(ScanOrder order, Space space, BytesView from,
                                                BytesView to, std::size_t& entries,
                                                const Store::Visitor& visit) const;
  /// Keeps the state after the last commit. Call this on the loop. Errors: corrupt.
  [[nodiscard]] virtual Result<std::shared_ptr<const PinnedTable>> pin() const = 0;
  /// Returns false only if get() would find nothing. Reads only filters. Call this on the loop.
  [[nodiscard]] virtual bool may_hold(Space /*space*/, BytesView /*key*/) const { return true; }
  /// Like scan(), but any thread may call it at any time. The visitor must not call the table.
  [[nodiscard]] virtual Result<void> scan_apart(Space space, BytesView from, BytesView to,
                                                const Store::Visitor& visit) const = 0;
  /// The same for an ascending scan_some().
  [[nodiscard]] virtual Result<Bytes> scan_some_apart(Space space, BytesView from, BytesView to,
                                                      std::size_t& entries,
                                                      const Store::Visitor& visit) const;
  /// Calls `found` with the stored value of each entry whose key is in the table. Ignores the
  /// entries' own values. Any thread may call this, and `found` must not call the table.
  using OnFound = std::function<void(const Entry& entry, BytesView stored)>;
  [[nodiscard]] virtual Result<void> look_up_apart(std::span<const Entry> entries,
                                                   const OnFound& found) const = 0;
  /// Prefetches what a value refers to, and returns its size.
  using OnTouched =
      std::function<std::size_t(const Wanted& wanted, BytesView key, BytesView value)>;
  /// Prefetches the data that `wanted` describes into memory. If a range is too long for one
  /// call, reads only part of it, sets `wanted` to the rest and returns true. Subtracts the
  /// bytes read from `wanted.bytes`. Ignores errors. Any thread may call this at any time.
  /// `on_touched` may be empty.
  [[nodiscard]] virtual bool touch(Wanted& wanted, const OnTouched& on_touched) const = 0;
  /// Lets go of the files that get() and scan() keep open between calls. The loop calls this at the
  /// end of each turn, because the space of a merged file returns only when nobody reads it.
  virtual void end_read() = 0;
  /// Returns how many bytes of the table were in use after the last commit.
  [[nodiscard]] virtual std::uint64_t used_bytes() const = 0;
  /// Returns how many more bytes can be used before commits fail.
  [[nodiscard]] virtual std::uint64_t free_bytes() const = 0;

  // The methods below concern the table's files. Their defaults fit a table that has none.

  struct Sizes {
    std::uint64_t file_bytes = 0;
    /// An estimate of how much smaller a compaction makes the files.
    std::uint64_t reclaimable_bytes = 0;
    /// The number of sorted runs in all spaces.
    std::uint64_t runs = 0;
    /// The memory that the hash indexes of the files may fill.
    std::uint64_t index_bytes = 0;
    /// True while the table has the file of an earlier release. A compaction converts it.
    bool has_old_file = false;
  };
  [[nodiscard]] virtual Sizes sizes() const { return {.file_bytes = used_bytes()}; }
  /// Returns the free space on the disk, which the table shares with the log.
  [[nodiscard]] virtual std::uint64_t disk_free_bytes() const { return UINT64_MAX; }

  /// Lets a commit or a step rest once, so that it disturbs requests less. `slack` says how long,
  /// from 0 to 1. Call this on the loop.
  virtual void allow_rest(double /*slack*/) {}
  /// Returns how often commits and steps have rested. Any thread may call this.
  [[nodiscard]] virtual std::uint64_t rests() const { return 0; }
  /// Returns true if step() may have work. Any thread may call this.
  [[nodiscard]] virtual bool wants_step() const { return false; }

  /// A range of keys in which the table has lost entries, because a file was damaged.
  struct Loss {
    Space space = Space::records;
    Bytes from;
    Bytes to;  // not empty, and not part of the range
  };
  /// Returns true if there are losses that take_losses() has not returned. get() and scan() then
  /// fail in their spaces, because lost keys must not read as absent. Call this on the loop.
  [[nodiscard]] virtual bool has_new_losses() const { return false; }
  /// Returns all losses. They survive a restart until forget_losses() is called. Call these two on
  /// the loop, and only while the checkpoint thread is idle.
  [[nodiscard]] virtual std::vector<Loss> take_losses() { return {}; }
  /// Forgets the losses that take_losses() has returned. Errors: read_only, io.
  [[nodiscard]] virtual Result<void> forget_losses() { return {}; }

  // Call the following methods on the checkpoint thread.

  /// Takes disk space for `bytes` of growth, or as much of it as there is, so that no other program
  /// can use it up. If `gives_back`, space far beyond that goes back to the file system.
  virtual void set_aside(std::uint64_t /*bytes*/, bool /*gives_back*/) {}
  /// Lets the next steps give back the space of cut and dead entries, even if there are fewer of
  /// them than a merge usually waits for.
  virtual void reclaim() {}
  /// Does a short step of background work, such as a merge. Returns false if there was none to do.
  /// After an error the table has all its data. Errors: read_only, corrupt, io.
  [[nodiscard]] virtual Result<bool> step() { return false; }
  /// Replaces one file in which a read has met damage, which may cause losses. step() also does
  /// this. Returns false if there is no such file. Errors: those of step().
  [[nodiscard]] virtual Result<bool> salvage() { return false; }
  /// Does a short step of a compaction, and begins one if none is under way. Commits may come
  /// between the steps. Returns the progress, which is 1 at the end. An error ends the compaction,
  /// and the table keeps all its data. Errors: those of step().
  [[nodiscard]] virtual Result<double> compact_step() { return 1.0; }
  virtual void cancel_compaction() {}
};

/// Calls `attempt`, which returns a Result. If it fails because of a damaged file of the table,
/// salvages that file and calls it again. Use this only while the checkpoint thread is idle.
template <class Attempt>
[[nodiscard]] auto with_salvage(Table& table, const Attempt& attempt) -> decltype(attempt()) {
  for (;;) {
    auto result = attempt();
    if (result || result.error().code != ErrorCode::corrupt) return result;
    const auto has_salvaged = table.salvage();
    if (!has_salvaged) return std::unexpected(has_salvaged.error());
    if (!*has_salvaged) return result;
  }
}

}  // namespace coterie
