#include "storage/lmdb/lmdb_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/codec.h"
#include "storage/lmdb/environment.h"
#include "storage/lmdb/guard.h"
#include "storage/lmdb/reader.h"
#include "storage/lmdb/remains.h"

namespace coterie {
namespace lmdb {
namespace {

/// This is only address space. It must exceed the largest file.
constexpr std::uint64_t writer_map_bytes = std::uint64_t{8} << 30;
/// LMDB keeps the pages of a transaction in memory, so a transaction ends at this size.
constexpr std::size_t transaction_bytes = 2U << 20;

/// Nobody reads the file before finish() has synced it, so its transactions need no syncs.
class Writer final : public runs::SortedWriter {
 public:
  Writer(std::string path, Environment environment)
      : path_(std::move(path)), environment_(std::move(environment)) {}

  Result<void> add(BytesView key, BytesView head, BytesView rest) override {
    int code = transaction_ == nullptr ? begin_transaction() : 0;
    MDB_val borrowed = borrow(key);
    MDB_val value{.mv_size = head.size() + rest.size(), .mv_data = nullptr};
    if (code == 0) code = mdb_cursor_put(cursor_, &borrowed, &value, MDB_APPEND | MDB_RESERVE);
    if (code != 0) return result(code);
    RoomyWriter writer(static_cast<char*>(value.mv_data));
    writer.raw(head);
    writer.raw(rest);
    unwritten_bytes_ += key.size() + value.mv_size;
    return unwritten_bytes_ < transaction_bytes ? Result<void>() : result(write_out());
  }

  Result<void> finish(BytesView filter) override {
    int code = transaction_ == nullptr ? begin_transaction() : 0;
    const Bytes padded = Bytes(filter_padding_bytes, '\0').append(filter);
    MDB_val key = borrow(filter_key);
    MDB_val value = borrow(padded);
    MDB_dbi main = 0;
    if (code == 0) code = mdb_dbi_open(transaction_.get(), nullptr, 0, &main);
    if (code == 0) code = mdb_put(transaction_.get(), main, &key, &value, 0);
    if (code == 0) code = commit(std::move(transaction_));
    if (code != 0) return result(code);
    // Truncating frees the space that was taken beyond the end of the file.
    const int file = descriptor_of(environment_.get());
    const bool is_done = ::ftruncate(file, ::lseek(file, 0, SEEK_END)) == 0 && ::fsync(file) == 0;
    return result(is_done ? 0 : errno);
  }

 private:
  [[nodiscard]] Result<void> result(int code) const {
    if (code == 0) return {};
    auto refusal = refuse(code, "cannot write " + path_);
    if (refusal.error().code == ErrorCode::corrupt) refusal.error().code = ErrorCode::io;
    return refusal;
  }

  int begin_transaction() {
    MDB_dbi entries = 0;
    int code = begin(environment_.get(), 0, transaction_);
    if (code == 0) code = mdb_dbi_open(transaction_.get(), entries_database, MDB_CREATE, &entries);
    return code != 0 ? code : mdb_cursor_open(transaction_.get(), entries, &cursor_);
  }

  /// Commits the transaction, waits until the pages of the previous one are written, and starts to
  /// write the new pages. So a sync of the log never waits behind a whole file.
  int write_out() {
    unwritten_bytes_ = 0;
    if (const int code = commit(std::move(transaction_)); code != 0) return code;
    constexpr unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
    // The system reports a failed write only once, so this error must not be ignored.
    if (::sync_file_range(descriptor_of(environment_.get()), 0, 0, flags) == 0) return 0;
    return errno == ENOSYS || errno == EINVAL || errno == EPERM ? 0 : errno;
  }

  const std::string path_;
  const Environment environment_;
  Transaction transaction_;
  MDB_cursor* cursor_ = nullptr;  // LMDB frees it with the transaction
  std::size_t unwritten_bytes_ = 0;
};

}  // namespace
}  // namespace lmdb

LmdbFiles::LmdbFiles(std::string root) : root_(std::move(root) + "/") {
  lmdb::catch_faults();
}

Result<std::unique_ptr<runs::SortedWriter>> LmdbFiles::create(const std::string& path,
                                                              std::uint64_t expected_bytes) {
  auto environment = lmdb::open_environment(root_ + path, MDB_NOSYNC, lmdb::writer_map_bytes);
  if (!environment) return std::unexpected(std::move(environment).error());
  // If the space cannot be taken now, the writes will tell whether there is enough.
  (void)::fallocate(lmdb::descriptor_of(environment->get()), FALLOC_FL_KEEP_SIZE, 0,
                    static_cast<off_t>(expected_bytes));
  return std::make_unique<lmdb::Writer>(root_ + path, *std::move(environment));
}

Result<std::shared_ptr<const runs::SortedFile>> LmdbFiles::open(const std::string& path) {
  return lmdb::open_run(root_ + path);
}

Result<std::shared_ptr<const runs::SortedFile>> LmdbFiles::open_remains(const std::string& path) {
  return lmdb::open_remains(root_ + path);
}

Result<runs::MainFile> LmdbFiles::open_main(const std::string& path) {
  return lmdb::open_main(root_ + path);
}

/// The file may be open for reading meanwhile. That is safe without locks, because one transaction
/// reuses no page of the state before it.
Result<void> LmdbFiles::set_format(const std::string& path, std::uint16_t format) {
  const auto environment = lmdb::open_environment(root_ + path, 0, lmdb::writer_map_bytes);
  if (!environment) return std::unexpected(environment.error());
  Bytes encoded;
  ByteWriter(encoded).u16(format);
  MDB_val key = lmdb::borrow(lmdb::format_key);
  MDB_val value = lmdb::borrow(encoded);
  lmdb::Transaction transaction;
  MDB_dbi own = 0;
  int code = lmdb::begin(environment->get(), 0, transaction);
  if (code == 0) code = mdb_dbi_open(transaction.get(), lmdb::own_database, MDB_CREATE, &own);
  if (code == 0) code = mdb_put(transaction.get(), own, &key, &value, 0);
  if (code == 0) code = lmdb::commit(std::move(transaction));
  if (code != 0) return lmdb::refuse(code, "cannot write " + root_ + path);
  return {};
}

}  // namespace coterie
