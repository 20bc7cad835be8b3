#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "storage/table/lmdb_copy.h"
#include "storage/table/lmdb_file.h"
#include "storage/table/table.h"

namespace coterie {

/// A table in one LMDB environment. Each `Space` of keys has its own LMDB database. One more
/// database holds the table's format version and log position. Every commit is synced; MDB_NOSYNC
/// and MDB_WRITEMAP are never used. A process must not have the same directory open twice.
class LmdbTable final : public Table {
 public:
  struct Options {
    /// The directory of the table's files, as an absolute or relative path. It is created if it
    /// does not exist, but its parent must exist.
    std::string directory;
    /// The maximum size of the table. LMDB reserves this much address space, but no disk space.
    std::uint64_t map_bytes = 0;
    /// free_bytes() calls this to learn how many free bytes the disk has. If it is not set, only
    /// map_bytes limits the table.
    std::function<std::uint64_t()> disk_free = nullptr;
  };
  static constexpr std::uint16_t format_version = lmdb::format_version;

  /// Opens the table, or creates it. Errors: io, corrupt, unsupported_version (a newer build wrote
  /// the table).
  [[nodiscard]] static Result<std::unique_ptr<LmdbTable>> open(const Options& options);
  ~LmdbTable() override;
  LmdbTable(const LmdbTable&) = delete;
  LmdbTable& operator=(const LmdbTable&) = delete;

  [[nodiscard]] Result<void> commit(std::span<const Entry> entries,
                                    std::optional<LogPosition> position) override;
  [[nodiscard]] Result<LogPosition> position() const override;
  [[nodiscard]] Result<std::optional<BytesView>> get(Space space, BytesView key) const override;
  [[nodiscard]] Result<void> scan(Space space, BytesView from, BytesView to,
                                  const Store::Visitor& visit) const override;
  [[nodiscard]] Result<void> scan_apart(Space space, BytesView from, BytesView to,
                                        const Store::Visitor& visit) const override;
  [[nodiscard]] Result<void> look_up_apart(std::span<const Entry> entries,
                                           const OnFound& found) const override;
  [[nodiscard]] bool touch(Wanted& wanted, const OnTouched& on_touched) const override;
  void end_read() override;
  [[nodiscard]] std::uint64_t used_bytes() const override;
  [[nodiscard]] std::uint64_t free_bytes() const override { return free_bytes_for(0); }
  [[nodiscard]] std::uint64_t entries(Space space) const override;
  [[nodiscard]] Sizes sizes() const override;
  [[nodiscard]] std::uint64_t free_bytes_for(std::size_t value_bytes) const override;
  [[nodiscard]] std::uint64_t disk_free_bytes() const override;
  void set_aside(std::uint64_t bytes, bool gives_back) override;
  /// The last step needs an end_read() since the step before.
  [[nodiscard]] Result<double> compact_step() override;
  void cancel_compaction() override;

 private:
  explicit LmdbTable(Options options) : options_(std::move(options)) {}
  [[nodiscard]] bool make_room(const Error& why);
  [[nodiscard]] Result<void> measure();
  [[nodiscard]] Result<void> begin_copy();
  [[nodiscard]] Result<void> take_copy();
  void lose_copy(const Error& why);
  [[nodiscard]] std::shared_ptr<lmdb::File> current_file() const;
  void follow_file() const;
  void drop_reader() const;
  [[nodiscard]] Result<MDB_txn*> reader() const;
  [[nodiscard]] std::unexpected<Error> refuse_read(int code, const char* doing) const;

  const Options options_;
  // Only the thread that commits changes these two fields, so it reads them without the mutex.
  mutable std::mutex mutex_;
  std::shared_ptr<lmdb::File> file_;
  lmdb::Measures measures_;
  std::atomic<std::uint64_t> commits_ = 0;

  // The event loop's read transaction. It is reused across calls, and renewed after a commit.
  mutable std::shared_ptr<lmdb::File> read_file_;
  mutable MDB_txn* reader_ = nullptr;
  mutable bool is_reading_ = false;
  mutable std::uint64_t reader_commits_ = 0;

  // Only the thread that commits uses the fields below.
  bool has_fresh_free_pages_ = true;  // the last commit may have freed pages
  std::unique_ptr<lmdb::Copy> copy_;
  bool has_lent_aside_ = false;  // the copy uses the space that the file had set aside
  Result<void> copy_trouble_;
  std::shared_ptr<lmdb::File> old_file_;  // replaced by its copy, but perhaps still being read
  Result<void> lasting_;                  // an error after which no commit would be durable
};

}  // namespace coterie
