#pragma once

#include <lmdb.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/error.h"

/// Thin wrappers around LMDB's C interface, for the files of this folder.
namespace coterie::lmdb {

inline constexpr const char* entries_database = "entries";
/// The key of a file's filter in LMDB's main database. The value begins with zeros, so that the
/// filter's blocks lie on cache lines.
inline constexpr BytesView filter_key = "filter";
inline constexpr std::size_t filter_padding_bytes = 48;
/// The database of `data.mdb` that has its format and its log position.
inline constexpr const char* own_database = "table";
inline constexpr BytesView format_key = "format";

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

struct Close {
  void operator()(MDB_env* environment) const { mdb_env_close(environment); }
  void operator()(MDB_txn* transaction) const { mdb_txn_abort(transaction); }
};
using Environment = std::unique_ptr<MDB_env, Close>;
using Transaction = std::unique_ptr<MDB_txn, Close>;

/// Opens a file without a lock file. The map is `spare_bytes` longer than the file.
/// Errors: those of refuse(), and unsupported_version if the library is not LMDB 0.9.
[[nodiscard]] Result<Environment> open_environment(const std::string& path, unsigned flags,
                                                   std::uint64_t spare_bytes);
/// Returns an error code of LMDB, or 0.
[[nodiscard]] int begin(MDB_env* environment, unsigned flags, Transaction& transaction);
/// Returns an error code of LMDB or of the system, or 0.
[[nodiscard]] int commit(Transaction transaction);
[[nodiscard]] int descriptor_of(MDB_env* environment);

}  // namespace coterie::lmdb
