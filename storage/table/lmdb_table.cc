#include "storage/table/lmdb_table.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/limits.h"
#include "storage/table/lmdb_calls.h"

namespace coterie {
namespace {

/// Returns 0, or an error code of LMDB.
int scan_database(MDB_txn* transaction, MDB_dbi database, BytesView from, BytesView to,
                  const Store::Visitor& visit) {
  MDB_cursor* opened = nullptr;
  if (const int code = mdb_cursor_open(transaction, database, &opened); code != 0) return code;
  const lmdb::Cursor cursor(opened);
  auto key = lmdb::borrow(from);
  MDB_val data{};
  const auto move = [&](MDB_cursor_op where) {
    return lmdb::guarded([&] { return mdb_cursor_get(cursor.get(), &key, &data, where); });
  };
  int code = move(from.empty() ? MDB_FIRST : MDB_SET_RANGE);
  while (code == 0) {
    if (!to.empty() && lmdb::view(key) >= to) return 0;
    if (!visit(lmdb::view(key), lmdb::view(data))) return 0;
    code = move(MDB_NEXT);
  }
  return code == MDB_NOTFOUND ? 0 : code;
}

}  // namespace

LmdbTable::~LmdbTable() {
  drop_reader();
}

Result<std::unique_ptr<LmdbTable>> LmdbTable::open(const Options& options) {
  lmdb::Copy::remove(options.directory);
  auto file = lmdb::File::open(options.directory, options.map_bytes);
  if (!file) return std::unexpected(std::move(file).error());
  std::unique_ptr<LmdbTable> table(new LmdbTable(options));
  table->file_ = *std::move(file);
  if (auto done = table->measure(); !done) return std::unexpected(std::move(done).error());
  return table;
}

Result<void> LmdbTable::commit(std::span<const Entry> entries,
                               std::optional<LogPosition> position) {
  if (!lasting_) return lasting_;
  auto done = file_->commit(entries, position);
  if (!done && done.error().code == ErrorCode::read_only && make_room(done.error())) {
    done = file_->commit(entries, position);
  }
  if (!done) return done;
  has_fresh_free_pages_ = true;
  commits_.fetch_add(1, std::memory_order_release);
  if (copy_ != nullptr) {
    if (auto repeated = copy_->repeat(entries); !repeated) lose_copy(repeated.error());
  }
  return measure();
}

/// Returns true if a commit that has found no room is worth another try.
bool LmdbTable::make_room(const Error& why) {
  const bool had_copy = copy_ != nullptr;
  if (had_copy) lose_copy(why);
  // LMDB reuses the pages that a commit has freed only after one more commit.
  if (!has_fresh_free_pages_ || !file_->commit({}, std::nullopt)) return had_copy;
  has_fresh_free_pages_ = false;
  commits_.fetch_add(1, std::memory_order_release);
  return true;
}

/// Caches the sizes after a commit, so that the event loop can read them at any time.
Result<void> LmdbTable::measure() {
  auto measures = file_->measure();
  if (!measures) return std::unexpected(std::move(measures).error());
  const std::scoped_lock lock(mutex_);
  measures_ = *std::move(measures);
  return {};
}

std::uint64_t LmdbTable::used_bytes() const {
  const std::scoped_lock lock(mutex_);
  return measures_.used_bytes;
}

std::uint64_t LmdbTable::entries(Space space) const {
  const std::scoped_lock lock(mutex_);
  return measures_.entries[index_of(space)];
}

Table::Sizes LmdbTable::sizes() const {
  const std::scoped_lock lock(mutex_);
  const std::uint64_t file_bytes = measures_.file_bytes();
  return {.file_bytes = file_bytes,
          .reclaimable_bytes = file_bytes - std::min(file_bytes, measures_.packed_bytes),
          .gap_bytes = measures_.gap_bytes};
}

std::uint64_t LmdbTable::disk_free_bytes() const {
  const std::uint64_t free = options_.disk_free ? options_.disk_free() : UINT64_MAX;
  return free - std::min(free, lmdb::small_files_bytes);
}

std::uint64_t LmdbTable::free_bytes_for(std::size_t value_bytes) const {
  constexpr std::uint64_t header_bytes = 16;
  const std::uint64_t on_disk = disk_free_bytes();
  const std::scoped_lock lock(mutex_);
  std::uint64_t unused = measures_.unused_bytes;
  const std::uint64_t pages = (header_bytes + value_bytes - 1) / measures_.page_bytes + 1;
  if (pages > 1 && measures_.free_runs) {
    unused = 0;
    for (const auto& [length, runs] : *measures_.free_runs) {
      unused += length / pages * pages * runs * measures_.page_bytes;
    }
  }
  const auto of_map = options_.map_bytes - std::min(options_.map_bytes, measures_.used_bytes);
  // Cap the first term so that the addition cannot overflow.
  return std::min(of_map, std::min(on_disk, of_map) + measures_.aside_bytes + unused);
}

void LmdbTable::set_aside(std::uint64_t bytes, bool gives_back) {
  if (copy_ != nullptr && has_lent_aside_) return;
  file_->set_aside(bytes, gives_back);
  const std::uint64_t aside_bytes = file_->aside_bytes();
  const std::scoped_lock lock(mutex_);
  measures_.aside_bytes = aside_bytes;
}

Result<double> LmdbTable::compact_step() {
  constexpr double nearly_done = 0.99;
  if (!lasting_) return std::unexpected(lasting_.error());
  if (old_file_ != nullptr) {
    // Closing a large deleted file takes long, so it must not fall to the loop.
    if (old_file_.use_count() > 1) return nearly_done;
    old_file_.reset();
    return 1.0;
  }
  auto done = std::exchange(copy_trouble_, {});
  const bool begins = done && copy_ == nullptr;
  if (done) done = begins ? begin_copy() : copy_->step(*file_);
  if (done && copy_->is_whole()) done = take_copy();
  if (!done) {
    copy_.reset();
    // The size of the copy is only an estimate, and other writers take room meanwhile.
    if (!begins && done.error().code == ErrorCode::read_only) {
      return fail(ErrorCode::read_only,
                  "there was no room for a copy of the data: " + done.error().message);
    }
    return std::unexpected(std::move(done).error());
  }
  if (copy_ == nullptr) return nearly_done;
  const auto all = std::reduce(measures_.entries.begin(), measures_.entries.end());
  return std::min(nearly_done,
                  static_cast<double>(copy_->copied_entries()) / static_cast<double>(all + 1));
}

void LmdbTable::cancel_compaction() {
  copy_.reset();
  old_file_.reset();
  copy_trouble_ = {};
}

/// Gives up the copy. The next step of the compaction reports why.
void LmdbTable::lose_copy(const Error& why) {
  copy_.reset();
  copy_trouble_ = std::unexpected(why);
}

Result<void> LmdbTable::begin_copy() {
  constexpr std::uint64_t mib = 1U << 20;
  const std::uint64_t needed = measures_.packed_bytes + measures_.packed_bytes / 16 + mib / 4;
  const std::uint64_t free = file_->disk_free_bytes();
  has_lent_aside_ = free < needed;
  if (has_lent_aside_) {
    const std::uint64_t room = free + file_->aside_bytes();
    if (room < needed) {
      return fail(ErrorCode::read_only,
                  "the disk has no room for a copy of the data, which needs about " +
                      std::to_string(needed / mib + 1) + " MiB, but only " +
                      std::to_string(room / mib) +
                      " MiB are free; delete more data or other files, or enlarge the disk");
    }
    file_->give_back_aside();
    if (auto done = measure(); !done) return done;
  }
  auto copy = lmdb::Copy::open(options_.directory, options_.map_bytes);
  if (!copy) return std::unexpected(std::move(copy).error());
  copy_ = *std::move(copy);
  return {};
}

/// Replaces the file by its copy. Both have the same contents, so a crash may leave either one.
Result<void> LmdbTable::take_copy() {
  if (auto moved = copy_->file()->move_to(options_.directory); !moved) return moved;
  {
    const std::scoped_lock lock(mutex_);
    old_file_ = std::exchange(file_, copy_->file());
  }
  commits_.fetch_add(1, std::memory_order_release);
  copy_.reset();
  // If the rename is not durable, a power loss would undo all later commits.
  if (auto synced = lmdb::sync_directory(options_.directory); !synced) {
    lasting_ = fail(ErrorCode::io, synced.error().message);
    return lasting_;
  }
  return measure();
}

std::shared_ptr<lmdb::File> LmdbTable::current_file() const {
  const std::scoped_lock lock(mutex_);
  return file_;
}

void LmdbTable::drop_reader() const {
  if (reader_ != nullptr) mdb_txn_abort(reader_);
  reader_ = nullptr;
  is_reading_ = false;
}

/// Makes the loop read the current file. Call this only between two read transactions.
void LmdbTable::follow_file() const {
  const auto commits = commits_.load(std::memory_order_acquire);
  if (read_file_ != nullptr && reader_commits_ == commits) return;
  reader_commits_ = commits;
  auto file = current_file();
  if (file == read_file_) return;
  drop_reader();
  read_file_ = std::move(file);
}

Result<MDB_txn*> LmdbTable::reader() const {
  if (is_reading_ && reader_commits_ == commits_.load(std::memory_order_acquire)) return reader_;
  if (is_reading_) mdb_txn_reset(reader_);
  is_reading_ = false;
  follow_file();
  if (reader_ == nullptr) {
    auto transaction = lmdb::begin(read_file_->environment(), MDB_RDONLY);
    if (!transaction) return std::unexpected(std::move(transaction).error());
    reader_ = transaction->release();
  } else if (const int code = mdb_txn_renew(reader_); code != 0) {
    return lmdb::refuse(code, "cannot renew the reader of the LMDB table");
  }
  is_reading_ = true;
  return reader_;
}

/// Ends the loop's read transaction after an error. LMDB treats that transaction as broken, so all
/// later reads with it would fail, too.
std::unexpected<Error> LmdbTable::refuse_read(int code, const char* doing) const {
  drop_reader();
  const std::string why = lmdb::failed_assertion.empty() ? "" : " (" + lmdb::failed_assertion + ")";
  return lmdb::refuse(code, std::string(doing) + " in " + options_.directory + why);
}

bool LmdbTable::touch(Wanted& wanted, const OnTouched& on_touched) const {
  const auto file = current_file();
  auto transaction = lmdb::begin(file->environment(), MDB_RDONLY);
  if (!transaction) return false;
  auto cursor = lmdb::open_cursor(transaction->get(), file->database(wanted.space));
  if (!cursor) return false;
  auto key = lmdb::borrow(wanted.key);
  MDB_val data{};
  const auto move = [&](MDB_cursor_op where) {
    return lmdb::guarded([&] { return mdb_cursor_get(cursor->get(), &key, &data, where); }) == 0;
  };
  const bool is_range = wanted.records > 0;
  std::size_t part = limits::fetch_reader_bytes;
  bool is_there = move(!is_range ? MDB_SET : wanted.key.empty() ? MDB_FIRST : MDB_SET_RANGE);
  for (std::size_t i = 0; is_there; ++i) {
    if (is_range && !wanted.to.empty() && lmdb::view(key) >= wanted.to) return false;
    if (is_range && (i == limits::fetch_reader_records || part == 0)) {
      wanted.key.assign(lmdb::view(key));
      return true;
    }
    lmdb::touch_pages(lmdb::view(data));
    const std::size_t bytes =
        data.mv_size + (on_touched ? on_touched(wanted, lmdb::view(key), lmdb::view(data)) : 0);
    wanted.bytes -= std::min(bytes, wanted.bytes);
    part -= std::min(bytes, part);
    if (!is_range || --wanted.records == 0 || wanted.bytes == 0) return false;
    is_there = move(MDB_NEXT);
  }
  return false;
}

void LmdbTable::end_read() {
  if (is_reading_) mdb_txn_reset(reader_);
  is_reading_ = false;
  follow_file();
}

Result<LogPosition> LmdbTable::position() const {
  auto transaction = reader();
  if (!transaction) return std::unexpected(std::move(transaction).error());
  return read_file_->position(*transaction);
}

Result<std::optional<BytesView>> LmdbTable::get(Space space, BytesView key) const {
  auto transaction = reader();
  if (!transaction) return std::unexpected(std::move(transaction).error());
  auto key_value = lmdb::borrow(key);
  MDB_val data{};
  const int code = lmdb::guarded(
      [&] { return mdb_get(*transaction, read_file_->database(space), &key_value, &data); });
  if (code == MDB_NOTFOUND) return std::nullopt;
  if (code != 0) return refuse_read(code, "cannot read the LMDB table");
  return lmdb::view(data);
}

Result<void> LmdbTable::scan(Space space, BytesView from, BytesView to,
                             const Store::Visitor& visit) const {
  auto transaction = reader();
  if (!transaction) return std::unexpected(std::move(transaction).error());
  const int code = scan_database(*transaction, read_file_->database(space), from, to, visit);
  if (code != 0) return refuse_read(code, "cannot scan the LMDB table");
  return {};
}

Result<void> LmdbTable::scan_apart(Space space, BytesView from, BytesView to,
                                   const Store::Visitor& visit) const {
  const auto file = current_file();
  auto transaction = lmdb::begin(file->environment(), MDB_RDONLY);
  if (!transaction) return std::unexpected(std::move(transaction).error());
  const int code = scan_database(transaction->get(), file->database(space), from, to, visit);
  if (code != 0) return lmdb::refuse(code, "cannot scan the LMDB table in " + options_.directory);
  return {};
}

Result<void> LmdbTable::look_up_apart(std::span<const Entry> entries, const OnFound& found) const {
  const auto file = current_file();
  auto transaction = lmdb::begin(file->environment(), MDB_RDONLY);
  if (!transaction) return std::unexpected(std::move(transaction).error());
  for (const Entry& entry : entries) {
    auto key = lmdb::borrow(entry.key);
    MDB_val data{};
    const int code = lmdb::guarded(
        [&] { return mdb_get(transaction->get(), file->database(entry.space), &key, &data); });
    if (code == 0) {
      found(entry, lmdb::view(data));
    } else if (code != MDB_NOTFOUND) {
      return lmdb::refuse(code, "cannot read the LMDB table in " + options_.directory);
    }
  }
  return {};
}

}  // namespace coterie
