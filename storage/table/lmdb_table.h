#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "storage/table/table.h"

// Declared here so that our headers need not include lmdb.h.
struct MDB_env;
struct MDB_txn;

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
  static constexpr std::uint16_t format_version = 1;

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
  [[nodiscard]] bool touch(Wanted& wanted) const override;
  void end_read() override;
  [[nodiscard]] std::uint64_t used_bytes() const override { return used_bytes_; }
  [[nodiscard]] std::uint64_t free_bytes() const override;
  [[nodiscard]] std::uint64_t entries(Space space) const override;

 private:
  LmdbTable(MDB_env* environment, const Options& options);
  /// Returns the table's path as a pointer that LMDB can keep. If an assertion of LMDB fails, our
  /// handler gets the path from LMDB and prints it.
  [[nodiscard]] void* directory() { return const_cast<std::string*>(&options_.directory); }
  [[nodiscard]] Result<void> open_databases();
  [[nodiscard]] Result<void> apply(MDB_txn* transaction, std::span<const Entry> entries) const;
  [[nodiscard]] Result<void> apply_space(MDB_txn* transaction, Space space,
                                         std::span<const Entry> entries) const;
  [[nodiscard]] Result<void> measure();
  [[nodiscard]] Result<MDB_txn*> reader() const;
  [[nodiscard]] std::unexpected<Error> refuse_read(int code, const char* doing) const;

  MDB_env* environment_;
  const Options options_;
  std::array<unsigned, spaces> databases_{};
  unsigned own_database_ = 0;
  // The event loop's read transaction. It is reused across calls, and renewed after a commit.
  mutable MDB_txn* reader_ = nullptr;
  mutable bool is_reading_ = false;
  mutable std::uint64_t reader_commits_ = 0;
  std::atomic<std::uint64_t> commits_ = 0;
  std::atomic<std::uint64_t> used_bytes_ = 0;
  // The total size of the file's free pages, which later commits can reuse.
  std::atomic<std::uint64_t> unused_bytes_ = 0;
  std::array<std::atomic<std::uint64_t>, spaces> entries_{};
};

}  // namespace coterie
