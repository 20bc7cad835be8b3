#include "storage/lmdb/environment.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "base/env/descriptor_shortage.h"
#include "storage/lmdb/guard.h"

namespace coterie::lmdb {
namespace {

/// LMDB 1.0, whose previews begin at this version, writes other pages than those of `layout.h`.
/// Readers would take its files for damaged ones.
constexpr int other_layout_from = MDB_VERINT(0, 9, 90);
static_assert((MDB_VERSION_FULL) < other_layout_from, "the table's files need LMDB 0.9");

/// The library that the program has loaded may be newer than the header.
bool writes_known_layout() {
  int major = 0;
  int minor = 0;
  int patch = 0;
  mdb_version(&major, &minor, &patch);
  return (MDB_VERINT(major, minor, patch)) < other_layout_from;
}

/// Returns true if the disk is full or the user's quota is used up. The system does not report the
/// remaining quota, so this tries to take some space.
bool is_disk_full(int file) {
  constexpr off_t probe_bytes = 1U << 20;
  const off_t end = ::lseek(file, 0, SEEK_END);
  const int refused = ::posix_fallocate(file, end, probe_bytes);
  [[maybe_unused]] const int cut = ::ftruncate(file, end);
  return refused == ENOSPC || refused == EDQUOT;
}

}  // namespace

std::unexpected<Error> refuse(int code, const std::string& doing) {
  const auto words = doing + ": " + mdb_strerror(code);
  if (code == ENOSPC || code == EDQUOT || code == EROFS) {
    return fail(ErrorCode::read_only, words + "; free disk space");
  }
  if (lacks_descriptors(code)) return fail(ErrorCode::read_only, words + descriptor_advice);
  // LMDB's own codes are negative, and mean that the file is damaged.
  return fail(code < 0 ? ErrorCode::corrupt : ErrorCode::io, words);
}

Result<Environment> open_environment(const std::string& path, unsigned flags,
                                     std::uint64_t spare_bytes) {
  constexpr MDB_dbi databases_most = 6;
  if (!writes_known_layout()) {
    return fail(ErrorCode::unsupported_version, "cannot write " + path + ": " +
                                                    mdb_version(nullptr, nullptr, nullptr) +
                                                    " has another file format; install LMDB 0.9");
  }
  MDB_env* raw = nullptr;
  if (const int code = mdb_env_create(&raw); code != 0) return refuse(code, "cannot open " + path);
  Environment environment(raw);
  catch_assertions(raw);
  struct stat facts {};
  const auto bytes =
      ::stat(path.c_str(), &facts) == 0 ? static_cast<std::size_t>(facts.st_size) : 0;
  int code = mdb_env_set_maxdbs(raw, databases_most);
  if (code == 0) code = mdb_env_set_mapsize(raw, bytes + spare_bytes);
  // MDB_NORDAHEAD stops the kernel from reading more pages than a random read needs.
  flags |= MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOTLS | MDB_NORDAHEAD;
  if (code == 0) code = guarded([&] { return mdb_env_open(raw, path.c_str(), flags, 0640); });
  // A damaged page size can put the second meta page past the file's end. This call meets that
  // fault without allocating; mdb_txn_begin() would leak its transaction.
  MDB_stat unused{};
  if (code == 0) code = guarded([&] { return mdb_env_stat(raw, &unused); });
  if (code != 0) return refuse(code, "cannot open " + path);
  return environment;
}

int begin(MDB_env* environment, unsigned flags, Transaction& transaction) {
  MDB_txn* raw = nullptr;
  const int code = guarded([&] { return mdb_txn_begin(environment, nullptr, flags, &raw); });
  transaction.reset(raw);
  return code;
}

int commit(Transaction transaction) {
  const int file = descriptor_of(mdb_txn_env(transaction.get()));
  const int code = mdb_txn_commit(transaction.release());
  // LMDB returns EIO if it could write only a part of its pages. The reason may be a full disk.
  return code == EIO && is_disk_full(file) ? ENOSPC : code;
}

int descriptor_of(MDB_env* environment) {
  int file = -1;
  mdb_env_get_fd(environment, &file);
  return file;
}

}  // namespace coterie::lmdb
