#include "storage/table/lmdb_copy.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "storage/table/lmdb_calls.h"

namespace coterie::lmdb {
namespace {

constexpr const char* copy_folder = "/compacting";
/// A step is smaller than a part of a checkpoint, because it may have to read from the disk.
constexpr std::size_t copy_step_bytes = limits::checkpoint_part_bytes / 4;

}  // namespace

Result<std::unique_ptr<Copy>> Copy::open(const std::string& directory, std::uint64_t map_bytes) {
  remove(directory);
  std::error_code unknown;
  if (std::filesystem::exists(directory + copy_folder, unknown)) {
    return fail(ErrorCode::io, "cannot delete the unfinished copy " + directory + copy_folder);
  }
  std::unique_ptr<Copy> copy(new Copy(directory));
  auto file = File::open(directory + copy_folder, map_bytes);
  if (!file) return std::unexpected(std::move(file).error());
  copy->file_ = *std::move(file);
  return copy;
}

void Copy::remove(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::remove_all(directory + copy_folder, ignored);
}

Copy::~Copy() {
  file_.reset();
  remove(directory_);
}

Result<void> Copy::step(const File& table) {
  auto transaction = begin(table.environment(), MDB_RDONLY);
  if (!transaction) return std::unexpected(std::move(transaction).error());
  const auto space = static_cast<Space>(space_ + 1);
  auto cursor = open_cursor(transaction->get(), table.database(space));
  if (!cursor) return std::unexpected(std::move(cursor).error());
  auto key = borrow(next_key_);
  MDB_val data{};
  const auto move = [&](MDB_cursor_op where) {
    return guarded([&] { return mdb_cursor_get(cursor->get(), &key, &data, where); });
  };
  std::vector<Table::Entry> entries;
  int code = move(next_key_.empty() ? MDB_FIRST : MDB_SET_RANGE);
  for (std::size_t bytes = 0; code == 0 && bytes < copy_step_bytes; code = move(MDB_NEXT)) {
    touch_pages(view(data));
    entries.push_back({.space = space, .key = view(key), .value = view(data)});
    bytes += key.mv_size + data.mv_size;
  }
  if (code != 0 && code != MDB_NOTFOUND) return refuse(code, "cannot read the LMDB table");
  std::optional<LogPosition> position;
  if (code == MDB_NOTFOUND && space_ + 1 == spaces) {
    const auto stored = table.position(transaction->get());
    if (!stored) return std::unexpected(stored.error());
    position = *stored;
  }
  if (auto done = file_->commit(entries, position); !done) return done;
  copied_entries_ += entries.size();
  next_key_ = code == 0 ? Bytes(view(key)) : Bytes();
  if (code == MDB_NOTFOUND) space_ += 1;
  return {};
}

Result<void> Copy::repeat(std::span<const Table::Entry> entries) {
  const auto end = std::ranges::partition_point(entries, [this](const Table::Entry& entry) {
    const std::size_t space = index_of(entry.space);
    return space < space_ || (space == space_ && entry.key < next_key_);
  });
  if (end == entries.begin()) return {};
  return file_->commit({entries.begin(), end}, std::nullopt);
}

}  // namespace coterie::lmdb
