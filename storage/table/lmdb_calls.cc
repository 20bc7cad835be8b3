#include "storage/table/lmdb_calls.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "base/spare_buffers.h"

namespace coterie::lmdb {
namespace {

/// A disk with less free space than this counts as full. The limit is not 0, because a write that
/// does not fit may leave some space free.
constexpr off_t no_room_bytes = 1U << 20;

/// Returns true if the disk is full or the user's disk quota is used up. Tests this by creating a
/// small file, because the system does not report the remaining quota.
bool is_disk_full(const std::string& directory) {
  const auto path = directory + "/room";
  const int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640);
  const int refused = file < 0 ? errno : ::posix_fallocate(file, 0, no_room_bytes);
  if (file >= 0) ::close(file);
  ::unlink(path.c_str());
  return refused == ENOSPC || refused == EDQUOT;
}

}  // namespace

std::unexpected<Error> refuse(int code, const std::string& doing) {
  const auto words = doing + ": " + mdb_strerror(code);
  switch (code) {
    case MDB_MAP_FULL:
      return fail(ErrorCode::read_only, words + "; delete data, or add nodes");
    case ENOSPC:
    case EDQUOT:
    case EROFS:
      return fail(ErrorCode::read_only, words + "; free disk space");
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_PANIC:
      return fail(ErrorCode::corrupt, words);
    case MDB_VERSION_MISMATCH:
      return fail(ErrorCode::unsupported_version, words);
    default:
      return fail(ErrorCode::io, words);
  }
}

void touch_pages(BytesView value) {
  static const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  if (value.size() > page_bytes) {
    const auto before = reinterpret_cast<std::uintptr_t>(value.data()) % page_bytes;
    // Ask the kernel to prefetch all pages of the value. This is only an optimization, so errors
    // are ignored.
    (void)::madvise(const_cast<char*>(value.data()) - before, before + value.size(), MADV_WILLNEED);
  }
  volatile char seen = 0;
  for (std::size_t at = 0; at < value.size(); at += page_bytes) seen = value[at];
  if (!value.empty()) seen = value.back();
  (void)seen;
}

Result<Transaction> begin(MDB_env* environment, unsigned flags) {
  MDB_txn* transaction = nullptr;
  if (const int code = mdb_txn_begin(environment, nullptr, flags, &transaction); code != 0) {
    return refuse(code, "cannot begin a transaction in the LMDB table");
  }
  return Transaction(transaction);
}

Result<void> commit_transaction(Transaction transaction, const std::string& directory) {
  int code = mdb_txn_commit(transaction.release());
  // LMDB returns EIO if it could write only a part of its pages. The reason may be a full disk.
  if (code == EIO && is_disk_full(directory)) code = ENOSPC;
  if (code != 0) return refuse(code, "cannot commit to the LMDB table");
  return {};
}

Result<Cursor> open_cursor(MDB_txn* transaction, MDB_dbi database) {
  MDB_cursor* cursor = nullptr;
  if (const int code = mdb_cursor_open(transaction, database, &cursor); code != 0) {
    return refuse(code, "cannot open a cursor in the LMDB table");
  }
  return Cursor(cursor);
}

Result<void> put(MDB_txn* transaction, MDB_dbi database, BytesView key, BytesView value) {
  auto key_value = borrow(key);
  auto data = borrow(value);
  if (const int code = mdb_put(transaction, database, &key_value, &data, 0); code != 0) {
    return refuse(code, "cannot write to the LMDB table");
  }
  return {};
}

Result<std::optional<Bytes>> look_up(MDB_txn* transaction, MDB_dbi database, BytesView key) {
  auto key_value = borrow(key);
  MDB_val data{};
  const int code = mdb_get(transaction, database, &key_value, &data);
  if (code == MDB_NOTFOUND) return std::nullopt;
  if (code != 0) return refuse(code, "cannot read the LMDB table");
  return spare_copy(view(data));
}

Result<void> sync_directory(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return refuse(errno, "opening " + path);
  const int synced = ::fsync(descriptor);
  const int why = errno;
  ::close(descriptor);
  if (synced != 0) return refuse(why, "syncing " + path);
  return {};
}

}  // namespace coterie::lmdb
