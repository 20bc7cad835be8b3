#include "storage/runs/run_table.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/limits.h"
#include "storage/runs/merged_cursor.h"
#include "storage/runs/new_runs.h"

namespace coterie {

namespace {

/// Takes one entry from a budget. Returns false if none was left.
bool spend(std::size_t& entries) {
  if (entries == 0) return false;
  --entries;
  return true;
}

}  // namespace

class RunTable::Pinned final : public PinnedTable {
 public:
  Pinned(const RunTable& table, runs::Runs records) : table_(table) {
    version_.by_space[index_of(Space::records)].assign(records.begin(), records.end());
  }

  [[nodiscard]] const runs::Version& version() const { return version_; }
  Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                       const Store::Visitor& visit) const override {
    return table_.scan_version(version_, order, space, from, to, visit);
  }
  std::uint64_t kept_bytes() const override {
    const auto current = table_.folder_.current();
    std::set<const runs::RunFile*> counted;
    std::uint64_t bytes = 0;
    for (const runs::Version* version : {current.get(), &version_}) {
      for (const runs::Run& run : version->runs(Space::records)) {
        for (const runs::RunFile* file : run.files()) {
          if (counted.insert(file).second && version == &version_)
            bytes += file->facts().file_bytes;
        }
      }
    }
    return bytes;
  }

 private:
  const RunTable& table_;
  runs::Version version_;
};

void RunTable::Options::fit_to_disk(std::uint64_t disk_bytes) {
  merges.file_bytes_most =
      std::clamp(disk_bytes / 256, limits::run_file_bytes_least, limits::run_file_bytes_most);
}

RunTable::RunTable(FileSystem& files, runs::SortedFiles& sorted, Options options)
    : files_(files),
      options_(std::move(options)),
      folder_(files, sorted,
              {.directory = options_.directory,
               .filter_bytes = options_.filter_bytes,
               .index_bytes = options_.index_bytes,
               .has_other_copies = options_.has_other_copies,
               .sleep = options_.sleep}),
      merges_(folder_, options_.merges) {}

Result<std::unique_ptr<RunTable>> RunTable::open(FileSystem& files, runs::SortedFiles& sorted,
                                                 Options options) {
  std::unique_ptr<RunTable> table(new RunTable(files, sorted, std::move(options)));
  if (auto done = table->folder_.open(); !done) return std::unexpected(std::move(done).error());
  // Replace the files that could not be opened.
  Result<bool> has_salvaged = true;
  while (has_salvaged.value_or(false)) has_salvaged = table->salvage();
  if (!has_salvaged) return std::unexpected(std::move(has_salvaged).error());
  table->follow();
  return table;
}

Result<void> RunTable::commit(std::span<const Entry> entries, std::optional<LogPosition> position) {
  // On a full disk, a checkpoint is repeated from its first part. The parts that it has written
  // already must not take room again, so unchanged entries are then left out.
  runs::NewRuns added(*folder_.current(), entries, is_repeating_);
  merges_.pay_for(added.file_bytes());
  measure();
  if (!merges_.lasting()) return merges_.lasting();
  // Only merges free disk space, so a commit must leave them their room. A commit that mostly
  // deletes may use a third of that room.
  const std::uint64_t kept =
      keeps_merge_room_ ? merge_room_bytes_ / 3 * (added.frees_room() ? 2 : 3) : 0;
  Result<void> done;
  if (added.file_bytes() > 0 && folder_.room_bytes() < kept + added.file_bytes()) {
    done = fail(ErrorCode::read_only, "the table cannot grow; free disk space");
  } else {
    runs::Version next = *folder_.current();
    next.position = position.value_or(next.position);
    done = added.write(folder_, merges_, next);
    if (done) done = folder_.publish(std::move(next));
    if (!done && done.error().code == ErrorCode::read_only) folder_.reserve().note_no_room();
  }
  wants_step_ = true;
  if (!done || position) is_repeating_ = !done;
  if (!done) return done;
  for (const Space space : runs::all_spaces) {
    if (position || added.changes(space)) merges_.set_growing(space, !position);
  }
  measure();
  return {};
}

Result<void> RunTable::cut(std::span<const Range> ranges, std::span<const Entry> entries) {
  if (!merges_.lasting()) return merges_.lasting();
  wants_step_ = true;
  runs::Version next = *folder_.current();
  for (const Range& range : ranges) {
    if (auto done = cut_from(next, range); !done) return done;
  }
  next.tidy();
  // A cut makes room, so its few entries may use the room of the merges.
  runs::NewRuns added(next, entries, false);
  auto done = added.write(folder_, merges_, next);
  if (done) done = folder_.publish(std::move(next));
  if (!done && done.error().code == ErrorCode::read_only) folder_.reserve().note_no_room();
  measure();
  return done;
}

Result<void> RunTable::cut_from(runs::Version& version, const Range& range) {
  const auto& [space, from, to] = range;
  std::map<std::uint64_t, std::uint64_t> bytes_by_file;
  runs::MergedCursor cursor(version.runs(space),
                            {.space = space, .from = from, .to = to, .reads_ahead = true});
  while (cursor.next()) bytes_by_file[cursor.file()] += runs::entry_bytes(cursor.entry());
  if (!cursor.result()) return cursor.result();
  if (bytes_by_file.empty()) return {};
  for (runs::Run& run : version.by_space[index_of(space)]) run.cut(from, to, bytes_by_file);
  merges_.drop_drafts_in(range);
  return {};
}

void RunTable::reclaim() {
  merges_.reclaim();
  wants_step_ = true;
}

/// Caches the sizes and the state, so that the event loop can read them at any time.
void RunTable::measure() {
  is_beyond_repair_ = !merges_.lasting();
  const auto version = folder_.current();
  folder_.pace().set_merge_slack(runs::merge_slack(*version, folder_.room_bytes()));
  const runs::Run::Sizes all = version->sizes();
  const std::uint64_t used = all.live_bytes() - std::min(all.live_bytes(), all.dead_bytes);
  Sizes sizes{.has_old_file = version->has_old_file()};
  for (const auto& of_space : version->by_space) {
    sizes.runs += of_space.size();
    for (const runs::Run& run : of_space) {
      for (const runs::RunFile* file : run.files()) {
        if (!file->facts().is_old) sizes.file_bytes += file->facts().file_bytes;
        sizes.index_bytes += file->index().bytes();
      }
    }
  }
  merge_room_bytes_ = 3 * std::min(merges_.file_bytes(all), sizes.file_bytes);
  sizes.file_bytes += folder_.old_file_bytes();
  sizes.reclaimable_bytes = sizes.file_bytes - std::min(sizes.file_bytes, used);
  used_bytes_ = used;
  const std::scoped_lock lock(mutex_);
  sizes_ = sizes;
}

Table::Sizes RunTable::sizes() const {
  const std::scoped_lock lock(mutex_);
  return sizes_;
}

std::uint64_t RunTable::disk_free_bytes() const {
  const std::uint64_t free =
      options_.disk_free ? options_.disk_free() : files_.free_bytes().value_or(UINT64_MAX);
  return free - std::min(free, limits::small_files_bytes);
}

std::uint64_t RunTable::free_bytes() const {
  const std::uint64_t room =
      std::min(disk_free_bytes(), UINT64_MAX / 2) + folder_.reserve().held_bytes();
  return room - std::min<std::uint64_t>(room, merge_room_bytes_);
}

void RunTable::set_aside(std::uint64_t bytes, bool gives_back) {
  keeps_merge_room_ = true;
  folder_.reserve().want(bytes + merge_room_bytes_, gives_back);
  // The disk may have run short since the last step, and dead data is then merged sooner.
  wants_step_ = true;
}

Result<bool> RunTable::step() {
  wants_step_ = false;
  std::vector<Range> ranges;
  {
    const std::scoped_lock lock(mutex_);
    ranges.swap(dead_ranges_);
  }
  for (auto& [space, from, to] : ranges) merges_.clear_range(space, std::move(from), std::move(to));
  const std::uint64_t before = folder_.version_number();
  const auto has_dropped = folder_.drop_converted_file();
  // The step begins with the salvage. Damage that a read meets later counts for the next step.
  has_met_damage_ = false;
  auto has_worked = merges_.step();
  if (!has_worked.value_or(true)) has_worked = has_dropped;
  if (folder_.version_number() != before || has_dropped.value_or(false) || !merges_.lasting())
    measure();
  if (has_worked.value_or(true) || folder_.has_removed_files()) wants_step_ = true;
  return has_worked;
}

Result<bool> RunTable::salvage() {
  auto has_salvaged = merges_.salvage_next();
  measure();
  return has_salvaged;
}

/// The old file frees nothing before all of it is converted. So a conversion begins only if its
/// copy fits, and it stops before it would use the reserve.
Result<void> RunTable::check_room_for_conversion(bool has_begun) const {
  constexpr std::uint64_t mib = 1U << 20;
  const auto version = folder_.current();
  if (!version->has_old_file()) return {};
  runs::Run::Sizes old;
  for (const auto& of_space : version->by_space) {
    if (of_space.empty()) continue;
    for (const runs::RunFile* file : of_space.back().files()) {
      if (file->facts().is_old) old += of_space.back().sizes_of(*file);
    }
  }
  const std::uint64_t bytes = std::min<std::uint64_t>(old.live_bytes(), used_bytes_);
  // Clients go on writing meanwhile.
  const std::uint64_t needed = bytes + bytes / 4 + mib / 4;
  const std::uint64_t room = files_.free_bytes().value_or(UINT64_MAX);
  if (room >= (has_begun ? std::min(bytes, merges_.file_bytes(version->sizes())) : needed))
    return {};
  return fail(ErrorCode::read_only,
              "the table of an earlier release must be converted, but the disk has no room for a "
              "copy of the data, which needs about " +
                  std::to_string(needed / mib + 1) + " MiB; only " + std::to_string(room / mib) +
                  " MiB are free. Delete more data or other files, or enlarge the disk");
}

Result<double> RunTable::compact_step() {
  constexpr double nearly_done = 0.99;
  if (auto fits = check_room_for_conversion(compaction_bytes_.has_value()); !fits) {
    cancel_compaction();
    return std::unexpected(fits.error());
  }
  if (!compaction_bytes_) {
    merges_.begin_compaction();
    compaction_bytes_ = merges_.compaction_bytes().value_or(0);
  }
  folder_.close_removed();
  if (!merges_.compaction_bytes()) {
    // The old files may hold values with an old encryption key, so they must be gone at the end.
    if (folder_.has_removed_files()) return nearly_done;
    compaction_bytes_.reset();
    const auto dropped = folder_.drop_converted_file();
    measure();
    return dropped ? Result<double>(1.0) : std::unexpected(dropped.error());
  }
  if (const auto stepped = step(); !stepped) {
    cancel_compaction();
    return std::unexpected(stepped.error());
  }
  const auto left = static_cast<double>(merges_.compaction_bytes().value_or(0));
  return std::clamp(1 - left / static_cast<double>(*compaction_bytes_ + 1), 0.0, nearly_done);
}

void RunTable::cancel_compaction() {
  merges_.cancel_compaction();
  compaction_bytes_.reset();
}

bool RunTable::has_new_losses() const {
  follow();
  return read_->losses.size() > taken_losses_ || (is_beyond_repair_ && options_.has_other_copies);
}

std::vector<Table::Loss> RunTable::take_losses() {
  follow();
  taken_losses_ = read_->losses.size();
  return read_->losses;
}

Result<void> RunTable::forget_losses() {
  runs::Version next = *folder_.current();
  next.losses.erase(next.losses.begin(),
                    next.losses.begin() + static_cast<std::ptrdiff_t>(taken_losses_));
  auto done = folder_.publish(std::move(next));
  if (done) taken_losses_ = 0;
  return done;
}

/// Makes the event loop read the newest version.
void RunTable::follow() const {
  const std::uint64_t number = folder_.version_number();
  if (number == read_number_) return;
  read_number_ = number;
  read_ = folder_.current();
}

Result<void> RunTable::check_no_loss(Space space) const {
  for (const Loss& loss : std::span(read_->losses).subspan(taken_losses_)) {
    if (loss.space == space) return fail(ErrorCode::corrupt, "a file of the table was damaged");
  }
  return {};
}

std::unexpected<Error> RunTable::on_damage(Error error) const {
  has_met_damage_ = true;
  wants_step_ = true;
  return std::unexpected(std::move(error));
}

Result<LogPosition> RunTable::position() const {
  return folder_.current()->position;
}

Result<std::optional<BytesView>> RunTable::get(Space space, BytesView key) const {
  follow();
  if (auto checked = check_no_loss(space); !checked) return std::unexpected(checked.error());
  auto entry = runs::find_newest(read_->runs(space), key);
  if (!entry) return on_damage(std::move(entry).error());
  return *entry ? (*entry)->value : std::nullopt;
}

Result<std::shared_ptr<const PinnedTable>> RunTable::pin() const {
  follow();
  if (auto checked = check_no_loss(Space::records); !checked)
    return std::unexpected(checked.error());
  return std::make_shared<const Pinned>(*this, read_->runs(Space::records));
}

bool RunTable::may_hold(Space space, BytesView key) const {
  // This must not call follow(), which could close the file of a value that get() has returned.
  const bool is_current = read_number_ == folder_.version_number();
  return !is_current || runs::may_read_disk(read_->runs(space), key);
}

Result<void> RunTable::scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                               const Store::Visitor& visit) const {
  follow();
  if (auto checked = check_no_loss(space); !checked) return checked;
  // The visitor may call get(), which may replace `read_`.
  const auto version = read_;
  return scan_version(*version, order, space, from, to, visit);
}

Result<Bytes> RunTable::scan_some(ScanOrder order, Space space, BytesView from, BytesView to,
                                  std::size_t& entries, const Store::Visitor& visit) const {
  follow();
  if (auto checked = check_no_loss(space); !checked) return std::unexpected(checked.error());
  const auto version = read_;
  return scan_some(*version, order, space, from, to, entries, visit);
}

Result<Bytes> RunTable::scan_some_apart(Space space, BytesView from, BytesView to,
                                        std::size_t& entries, const Store::Visitor& visit) const {
  return scan_some(*folder_.current(), ScanOrder::ascending, space, from, to, entries, visit);
}

Result<Bytes> RunTable::scan_some(const runs::Version& version, ScanOrder order, Space space,
                                  BytesView from, BytesView to, std::size_t& entries,
                                  const Store::Visitor& visit) const {
  Budget budget{.entries = entries, .unread = {}};
  auto done = scan_version(version, order, space, from, to, visit, &budget);
  if (!done) return std::unexpected(std::move(done).error());
  entries = budget.entries;
  return std::move(budget.unread);
}

Result<void> RunTable::scan_apart(Space space, BytesView from, BytesView to,
                                  const Store::Visitor& visit) const {
  return scan_version(*folder_.current(), ScanOrder::ascending, space, from, to, visit);
}

Result<void> RunTable::scan_version(const runs::Version& version, ScanOrder order, Space space,
                                    BytesView from, BytesView to, const Store::Visitor& visit,
                                    Budget* budget) const {
  runs::MergedCursor cursor(version.runs(space),
                            {.space = space, .from = from, .to = to, .order = order});
  // The keys without a value that the scan has passed since the last key with one.
  std::size_t dead = 0;
  BytesView first_dead;
  BytesView last_dead;
  const auto end_dead_range = [&] {
    if (dead >= limits::dead_entries_passed) {
      note_dead_range(space, std::min(first_dead, last_dead), std::max(first_dead, last_dead));
    }
    dead = 0;
  };
  while (cursor.next()) {
    const bool is_spent = budget != nullptr && !spend(budget->entries);
    if (cursor.is_hidden()) continue;
    const auto& [key, value] = cursor.entry();
    if (is_spent) {
      budget->unread = key;
      break;
    }
    if (!value) {
      if (dead++ == 0) first_dead = key;
      last_dead = key;
      continue;
    }
    end_dead_range();
    if (!visit(key, *value)) return {};
  }
  end_dead_range();
  if (!cursor.result()) return on_damage(cursor.result().error());
  return {};
}

void RunTable::note_dead_range(Space space, BytesView first, BytesView last) const {
  const std::scoped_lock lock(mutex_);
  const auto is_known = [&](const Range& known) {
    return known.space == space && known.from == first;
  };
  if (dead_ranges_.size() >= limits::dead_ranges_waiting) return;
  if (std::ranges::any_of(dead_ranges_, is_known)) return;
  dead_ranges_.push_back({.space = space, .from = Bytes(first), .to = runs::key_after(last)});
  wants_step_ = true;
}

Result<void> RunTable::look_up_apart(std::span<const Entry> entries, const OnFound& found) const {
  const auto version = folder_.current();
  for (const Entry& entry : entries) {
    auto stored = runs::find_newest(version->runs(entry.space), entry.key);
    if (!stored) return on_damage(std::move(stored).error());
    if (*stored && (*stored)->value) found(entry, *(*stored)->value);
  }
  return {};
}

bool RunTable::touch(Wanted& wanted, const OnTouched& on_touched) const {
  const auto current = folder_.current();
  const runs::Version* version =
      wanted.pinned ? &static_cast<const Pinned&>(*wanted.pinned).version() : current.get();
  // Reading an entry brings all its pages into memory.
  const auto take = [&](BytesView key, BytesView value) {
    const std::size_t bytes = value.size() + (on_touched ? on_touched(wanted, key, value) : 0);
    wanted.bytes -= std::min(bytes, wanted.bytes);
    return bytes;
  };
  if (wanted.records == 0) {
    const auto entry = runs::find_newest(version->runs(wanted.space), wanted.key);
    if (entry && *entry && (*entry)->value) take(wanted.key, *(*entry)->value);
    return false;
  }
  const Bytes from = wanted.key;
  runs::MergedCursor cursor(
      version->runs(wanted.space),
      {.space = wanted.space,
       .from = from,
       .to = wanted.to,
       .reads_ahead = wanted.records > limits::stream_batch_records,
       .order = wanted.descends ? ScanOrder::descending : ScanOrder::ascending});
  std::size_t bytes = 0;
  for (std::size_t passed = 0; cursor.next(); ++passed) {
    const auto& [key, value] = cursor.entry();
    const bool is_enough = passed >= limits::touched_entries || bytes >= limits::fetch_reader_bytes;
    if (is_enough && !cursor.is_hidden()) {
      if (wanted.descends) {
        wanted.to = runs::key_after(key);
      } else {
        wanted.key = key;
      }
      return true;
    }
    if (!spend(wanted.entries)) break;
    if (cursor.is_hidden() || !value) continue;
    bytes += take(key, *value);
    if (--wanted.records == 0 || wanted.bytes == 0) break;
  }
  return false;
}

}  // namespace coterie
