#pragma once

#include <lmdb.h>

#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/error.h"

/// Thin wrappers around LMDB's C interface, for the files of this folder.
namespace coterie::lmdb {

/// Turns an error code of LMDB or of the system into an Error.
std::unexpected<Error> refuse(int code, const std::string& doing);

/// Wraps `bytes` for LMDB without copying them. The cast is needed because LMDB wants mutable
/// pointers even to data that it does not change.
inline MDB_val borrow(BytesView bytes) {
  return {.mv_size = bytes.size(), .mv_data = const_cast<char*>(bytes.data())};
}

inline BytesView view(const MDB_val& value) {
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

/// Thrown when an assertion of LMDB fails because a page is damaged. Newer versions of LMDB return
/// MDB_CORRUPTED instead.
struct FailedAssertion {};

inline thread_local bool is_reading_guarded = false;
inline thread_local std::string failed_assertion;

/// Runs `call`, which reads from LMDB, and returns its error code. Returns MDB_CORRUPTED if an
/// assertion fails inside LMDB.
template <class Call>
int guarded(const Call& call) {
  is_reading_guarded = true;
  int code = 0;
  failed_assertion.clear();
  try {
    code = call();
  } catch (const FailedAssertion&) {
    code = MDB_CORRUPTED;
  }
  is_reading_guarded = false;
  return code;
}

struct AbortTransaction {
  void operator()(MDB_txn* transaction) const { mdb_txn_abort(transaction); }
};
using Transaction = std::unique_ptr<MDB_txn, AbortTransaction>;

struct CloseCursor {
  void operator()(MDB_cursor* cursor) const { mdb_cursor_close(cursor); }
};
using Cursor = std::unique_ptr<MDB_cursor, CloseCursor>;

[[nodiscard]] Result<Transaction> begin(MDB_env* environment, unsigned flags);
/// `directory` is that of the table. It is used to find out whether the disk is full.
[[nodiscard]] Result<void> commit_transaction(Transaction transaction,
                                              const std::string& directory);
[[nodiscard]] Result<Cursor> open_cursor(MDB_txn* transaction, MDB_dbi database);
[[nodiscard]] Result<void> put(MDB_txn* transaction, MDB_dbi database, BytesView key,
                               BytesView value);
[[nodiscard]] Result<std::optional<Bytes>> look_up(MDB_txn* transaction, MDB_dbi database,
                                                   BytesView key);
/// Reads one byte of each page of a value, so that the whole value is in memory afterwards. LMDB
/// stores a long value in consecutive pages, which hold nothing else.
void touch_pages(BytesView value);
/// Makes the directory entries of the table's files durable. LMDB syncs only the files themselves.
[[nodiscard]] Result<void> sync_directory(const std::string& path);

}  // namespace coterie::lmdb
