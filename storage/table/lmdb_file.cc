#include "storage/table/lmdb_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/limits.h"
#include "storage/table/lmdb_calls.h"
#include "storage/table/lmdb_lock.h"

namespace coterie::lmdb {
namespace {

constexpr std::array<const char*, spaces> database_names = {"records", "trees", "hints",
                                                            "acceptors", "meta"};
constexpr const char* own_database_name = "table";
constexpr BytesView format_key = "format";
constexpr BytesView position_key = "position";
constexpr BytesView fill_key = "fill";
constexpr MDB_dbi free_database = 0;  // the database in which LMDB lists its free pages

extern "C" void on_failed_assertion(MDB_env* environment, const char* what) {
  failed_assertion = what;
  // Throw an exception through LMDB's C code. This is safe for reads, because they hold no lock at
  // this point and leave nothing half done.
  if (is_reading_guarded) throw FailedAssertion{};
  const auto* directory = static_cast<const std::string*>(mdb_env_get_userctx(environment));
  std::fprintf(stderr,
               "coterie: the LMDB table in %s is damaged and cannot be written any more, so this "
               "process ends. See docs/guides/operations.md, \"A damaged table\". LMDB reports:\n",
               directory->c_str());
}

Result<void> make_directory(const std::string& path) {
  if (::mkdir(path.c_str(), 0750) == 0) {
    const auto slash = path.find_last_of('/');
    return sync_directory(slash == std::string::npos ? "." : path.substr(0, slash + 1));
  }
  if (errno == EEXIST) return {};
  return refuse(errno, "making " + path);
}

/// Returns `bytes` plus `change`, but at least 0.
std::uint64_t changed_by(std::uint64_t bytes, std::int64_t change) {
  return static_cast<std::uint64_t>(
      std::max<std::int64_t>(0, static_cast<std::int64_t>(bytes) + change));
}

std::map<std::uint64_t, std::uint64_t> count_runs(std::vector<std::size_t> pages) {
  std::ranges::sort(pages);
  std::map<std::uint64_t, std::uint64_t> runs;
  std::size_t first = 0;
  for (std::size_t i = 1; i <= pages.size(); ++i) {
    if (i < pages.size() && pages[i] == pages[i - 1] + 1) continue;
    runs[i - first] += 1;
    first = i;
  }
  return runs;
}

}  // namespace

File::File(MDB_env* environment, std::string directory)
    : environment_(environment), directory_(std::move(directory)) {}

File::~File() {
  mdb_env_close(environment_);
}

Result<std::shared_ptr<File>> File::open(const std::string& directory, std::uint64_t map_bytes) {
  if (auto done = make_directory(directory); !done) {
    return std::unexpected(std::move(done).error());
  }
  MDB_env* environment = nullptr;
  if (const int code = mdb_env_create(&environment); code != 0) {
    return refuse(code, "cannot create the LMDB environment");
  }
  std::shared_ptr<File> file(new File(environment, directory));
  const auto page_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const auto whole_pages = (map_bytes + page_bytes - 1) / page_bytes * page_bytes;
  int code = mdb_env_set_maxdbs(environment, database_names.size() + 1);
  if (code == 0) code = mdb_env_set_mapsize(environment, whole_pages);
  // If an assertion of LMDB fails, our handler gets the path from LMDB and prints it.
  if (code == 0) code = mdb_env_set_userctx(environment, &file->directory_);
  if (code == 0) code = mdb_env_set_assert(environment, on_failed_assertion);
  // With MDB_NOTLS a read transaction is not bound to a thread, so the loop can keep its own and
  // renew it. MDB_NORDAHEAD stops the kernel from reading more pages than a random read needs.
  constexpr unsigned flags = MDB_NOTLS | MDB_NORDAHEAD;
  if (code == 0) {
    const LmdbLockInMemory lock(directory);
    code = mdb_env_open(environment, directory.c_str(), flags, 0640);
  }
  int dead_readers = 0;
  if (code == 0) code = mdb_reader_check(environment, &dead_readers);
  MDB_stat statistics{};
  if (code == 0) code = mdb_env_stat(environment, &statistics);
  if (code != 0) return refuse(code, "cannot open the LMDB table in " + directory);
  file->page_bytes_ = statistics.ms_psize;
  if (auto done = file->open_databases(); !done) return std::unexpected(std::move(done).error());
  if (auto done = sync_directory(directory); !done) {
    return std::unexpected(std::move(done).error());
  }
  if (auto done = file->load_fill(); !done) return std::unexpected(std::move(done).error());
  return file;
}

/// Opens the table's LMDB databases. Checks the format version first, because a table written by a
/// newer version of Coterie must not be modified.
Result<void> File::open_databases() {
  auto transaction = begin(environment_, 0);
  if (!transaction) return std::unexpected(std::move(transaction).error());
  auto* raw = transaction->get();
  const auto open_database = [&](const char* name, unsigned& database) -> Result<void> {
    if (const int code = mdb_dbi_open(raw, name, MDB_CREATE, &database); code != 0) {
      return refuse(code, std::string("cannot open the LMDB database ") + name);
    }
    return {};
  };
  if (auto done = open_database(own_database_name, own_database_); !done) return done;
  auto format = look_up(raw, own_database_, format_key);
  if (!format) return std::unexpected(std::move(format).error());
  if (*format) {
    ByteReader reader(**format);
    const auto version = reader.u16();
    if (!reader.ok())
      return fail(ErrorCode::corrupt, "the format version of the LMDB table is malformed");
    if (version > format_version) {
      return fail(ErrorCode::unsupported_version,
                  "the LMDB table in " + directory_ +
                      " was written by a newer coterie-node (format " + std::to_string(version) +
                      "; this version knows " + std::to_string(format_version) +
                      "); use that version or a later one");
    }
  } else {
    Bytes version;
    ByteWriter(version).u16(format_version);
    if (auto done = put(raw, own_database_, format_key, version); !done) return done;
  }
  for (std::size_t i = 0; i < spaces; ++i) {
    if (auto done = open_database(database_names[i], databases_[i]); !done) return done;
  }
  return commit_transaction(std::move(*transaction), directory_);
}

/// Reads how well the pages are filled. If the last commit came from a build that keeps no count,
/// assumes the usual two thirds.
Result<void> File::load_fill() {
  auto transaction = begin(environment_, MDB_RDONLY);
  if (!transaction) return std::unexpected(std::move(transaction).error());
  const auto stored = look_up(transaction->get(), own_database_, fill_key);
  if (!stored) return std::unexpected(stored.error());
  const Bytes bytes = stored->value_or(Bytes());
  ByteReader reader(bytes);
  const bool is_current = reader.u64() == mdb_txn_id(transaction->get());
  fill_ = {.held_bytes = reader.u64(), .gap_bytes = reader.u64()};
  if (!is_current || !reader.finished()) {
    fill_ = {.held_bytes = leaf_bytes(transaction->get()) / 3 * 2};
  }
  return {};
}

Result<LogPosition> File::position(MDB_txn* transaction) const {
  auto stored = look_up(transaction, own_database_, position_key);
  if (!stored) return std::unexpected(std::move(stored).error());
  if (!*stored) return LogPosition{};
  ByteReader bytes(**stored);
  const LogPosition position{bytes.u64()};
  if (!bytes.finished())
    return fail(ErrorCode::corrupt, "the log position stored in the LMDB table is malformed");
  return position;
}

Result<void> File::commit(std::span<const Table::Entry> entries,
                          std::optional<LogPosition> position) {
  auto transaction = begin(environment_, 0);
  if (!transaction) return std::unexpected(std::move(transaction).error());
  auto* raw = transaction->get();
  const std::uint64_t leaves_before = leaf_bytes(raw);
  std::int64_t growth = 0;
  while (!entries.empty()) {
    const auto space = entries.front().space;
    const auto end = std::ranges::find_if(
        entries, [space](const Table::Entry& entry) { return entry.space != space; });
    const auto count = static_cast<std::size_t>(end - entries.begin());
    const auto grown = apply(raw, space, entries.first(count));
    if (!grown) return std::unexpected(grown.error());
    growth += *grown;
    entries = entries.subspan(count);
  }
  if (position) {
    Bytes encoded;
    ByteWriter(encoded).u64(position->value);
    if (auto done = put(raw, own_database_, position_key, encoded); !done) return done;
  }
  const std::uint64_t leaves = leaf_bytes(raw);
  const auto freed = static_cast<std::int64_t>(leaves_before - std::min(leaves_before, leaves));
  const Fill fill{.held_bytes = std::min(changed_by(fill_.held_bytes, growth), leaves),
                  .gap_bytes = changed_by(fill_.gap_bytes, -growth - freed)};
  Bytes counts;
  ByteWriter writer(counts);
  writer.u64(mdb_txn_id(raw));
  writer.u64(fill.held_bytes);
  writer.u64(fill.gap_bytes);
  if (auto done = put(raw, own_database_, fill_key, counts); !done) return done;
  auto done = commit_transaction(std::move(*transaction), directory_);
  if (done) fill_ = fill;
  return done;
}

/// Applies entries of one space. Returns how much Fill::held_bytes grows.
Result<std::int64_t> File::apply(MDB_txn* transaction, Space space,
                                 std::span<const Table::Entry> entries) const {
  auto cursor = open_cursor(transaction, database(space));
  if (!cursor) return std::unexpected(std::move(cursor).error());
  MDB_val last_key{};
  MDB_val old{};
  int code = mdb_cursor_get(cursor->get(), &last_key, &old, MDB_LAST);
  if (code != 0 && code != MDB_NOTFOUND) {
    return refuse(code, "cannot read the last key of the LMDB table");
  }
  const Bytes last = code == 0 ? Bytes(view(last_key)) : Bytes();
  std::int64_t growth = 0;
  for (const auto& entry : entries) {
    auto key = borrow(entry.key);
    // Entries come in key order. If a key is greater than all keys that the table had before, LMDB
    // can append it without a search.
    const bool is_beyond = entry.key > last;
    code = is_beyond ? MDB_NOTFOUND : mdb_cursor_get(cursor->get(), &key, &old, MDB_SET);
    if (code != 0 && code != MDB_NOTFOUND) return refuse(code, "cannot read the LMDB table");
    // A checkpoint that is repeated on a full disk must need no room for what it has written.
    if (code == 0 ? entry.value == view(old) : !entry.value) continue;
    if (code == 0) growth -= share_of_leaf(entry.key, view(old));
    if (!entry.value) {
      code = mdb_del(transaction, database(space), &key, nullptr);
      if (code != 0) return refuse(code, "cannot delete from the LMDB table");
      continue;
    }
    growth += share_of_leaf(entry.key, *entry.value);
    auto data = borrow(*entry.value);
    code = mdb_cursor_put(cursor->get(), &key, &data, is_beyond ? MDB_APPEND : 0);
    if (code != 0) return refuse(code, "cannot write to the LMDB table");
  }
  return growth;
}

/// Returns how many bytes of a leaf page an entry takes, if the page is filled with entries of its
/// size. A value that exceeds half a page lies in pages of its own, and the leaf only links to it.
std::int64_t File::share_of_leaf(BytesView key, BytesView value) const {
  constexpr std::uint64_t page_header_bytes = 16;
  constexpr std::uint64_t entry_header_bytes = 10;
  constexpr std::uint64_t link_bytes = 8;
  const std::uint64_t room = page_bytes_ - page_header_bytes;
  const std::uint64_t head = entry_header_bytes + key.size();
  const std::uint64_t bytes = head + (head + value.size() > room / 2 ? link_bytes : value.size());
  return static_cast<std::int64_t>(page_bytes_ / std::max<std::uint64_t>(1, room / bytes));
}

std::uint64_t File::leaf_bytes(MDB_txn* transaction) const {
  std::uint64_t pages = 0;
  for (const unsigned each : databases_) {
    MDB_stat statistics{};
    if (mdb_stat(transaction, each, &statistics) == 0) pages += statistics.ms_leaf_pages;
  }
  return pages * page_bytes_;
}

Result<Measures> File::measure() const {
  auto transaction = begin(environment_, MDB_RDONLY);
  if (!transaction) return std::unexpected(std::move(transaction).error());
  Measures out{.page_bytes = page_bytes_,
               .aside_bytes = aside_bytes(),
               .packed_bytes = fill_.held_bytes,
               .gap_bytes = fill_.gap_bytes,
               .free_runs = {}};
  for (std::size_t i = 0; i < spaces; ++i) {
    MDB_stat statistics{};
    if (const int code = mdb_stat(transaction->get(), databases_[i], &statistics); code != 0) {
      return refuse(code, "cannot measure the LMDB table");
    }
    out.entries[i] = statistics.ms_entries;
    out.packed_bytes += (statistics.ms_branch_pages + statistics.ms_overflow_pages) * page_bytes_;
  }
  if (auto done = count_free_pages(transaction->get(), out); !done) {
    return std::unexpected(std::move(done).error());
  }
  out.used_bytes = end_of_pages() - out.unused_bytes;
  return out;
}

Result<void> File::count_free_pages(MDB_txn* transaction, Measures& out) const {
  auto cursor = open_cursor(transaction, free_database);
  if (!cursor) return std::unexpected(std::move(cursor).error());
  bool counts_runs = disk_free_bytes() < limits::map_reserve_bytes;
  std::vector<std::size_t> numbers;
  MDB_val key{};
  MDB_val data{};
  const auto next = [&] { return mdb_cursor_get(cursor->get(), &key, &data, MDB_NEXT); };
  int code = 0;
  while ((code = guarded(next)) == 0) {
    // An entry of the free list has the count of its pages, and then their numbers.
    std::size_t pages = 0;
    std::memcpy(&pages, data.mv_data, std::min(sizeof pages, data.mv_size));
    out.unused_bytes += pages * page_bytes_;
    // This runs after each commit, so it must not sort the free pages of a large emptied table.
    if (out.unused_bytes > limits::map_reserve_bytes) counts_runs = false;
    if (!counts_runs || pages == 0 || pages >= data.mv_size / sizeof pages) continue;
    numbers.resize(numbers.size() + pages);
    std::memcpy(&numbers[numbers.size() - pages], view(data).data() + sizeof pages,
                pages * sizeof pages);
  }
  if (code != MDB_NOTFOUND) return refuse(code, "cannot count the free pages of the LMDB table");
  if (counts_runs) out.free_runs = count_runs(std::move(numbers));
  return {};
}

int File::descriptor() const {
  int file = -1;
  mdb_env_get_fd(environment_, &file);
  return file;
}

std::uint64_t File::end_of_pages() const {
  MDB_envinfo information{};
  mdb_env_info(environment_, &information);
  return (information.me_last_pgno + 1) * page_bytes_;
}

std::uint64_t File::aside_bytes() const {
  constexpr std::uint64_t block_bytes = 512;
  struct stat facts {};
  if (::fstat(descriptor(), &facts) != 0) return 0;
  const auto held = static_cast<std::uint64_t>(facts.st_blocks) * block_bytes;
  return held - std::min(held, end_of_pages());
}

std::uint64_t File::disk_free_bytes() const {
  struct statvfs facts {};
  if (::fstatvfs(descriptor(), &facts) != 0 || facts.f_blocks == 0) return UINT64_MAX;
  return std::uint64_t{facts.f_bavail} * facts.f_frsize;
}

void File::set_aside(std::uint64_t bytes, bool gives_back) {
  if (gives_back && aside_bytes() > 2 * bytes && disk_free_bytes() > 2 * bytes) give_back_aside();
  const std::uint64_t held = aside_bytes();
  const std::uint64_t free = disk_free_bytes();
  const auto beyond = [](std::uint64_t all, std::uint64_t part) {
    return all - std::min(all, part);
  };
  // A table without any room for deletes may take most of what is left to small files.
  const std::uint64_t urgent =
      std::min(beyond(small_files_bytes / 2, held), beyond(free, small_files_bytes / 4));
  const std::uint64_t more =
      std::min(beyond(bytes, held), std::max(urgent, beyond(free, small_files_bytes)));
  if (more == 0) return;
  // The file keeps its size. If the file system cannot do this, the space just stays unprotected.
  (void)::fallocate(descriptor(), FALLOC_FL_KEEP_SIZE, static_cast<off_t>(end_of_pages() + held),
                    static_cast<off_t>(more));
}

void File::give_back_aside() {
  struct stat facts {};
  if (::fstat(descriptor(), &facts) != 0) return;
  // This frees the blocks beyond the end of the file. If it fails, they stay ours.
  [[maybe_unused]] const int cut = ::ftruncate(descriptor(), facts.st_size);
}

Result<void> File::move_to(const std::string& directory) {
  const auto from = directory_ + "/data.mdb";
  if (std::rename(from.c_str(), (directory + "/data.mdb").c_str()) != 0) {
    const int why = errno;
    return refuse(why, "renaming " + from);
  }
  directory_ = directory;
  return {};
}

}  // namespace coterie::lmdb
